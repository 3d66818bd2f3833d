// @module-tag extended
/** The scripts of `keelctl completion` and `keel completion`, in the shells that this machine has. */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findProgram, KEEL_PROGRAM, onPath } from '../support/programs/binaries.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { extended, needs, skipFor } from '../support/vitest/tiers.js';

const program = join(dirname(KEEL_PROGRAM), 'keelctl.js');

describe('completion scripts', () => {
  test.each(['bash', 'zsh', 'fish', 'powershell'])('for %s exist with and without descriptions', async (shell) => {
    const { code, out, err } = await runKeelctl({ args: ['completion', shell] });
    expect([code, err]).toEqual([0, '']);
    expect(out).toContain('keelctl');
    const bare = await runKeelctl({ args: ['completion', shell, '--no-descriptions'] });
    expect(bare.out).toBe(out.replaceAll('__complete ', '__completeNoDesc '));
    expect(bare.out).not.toBe(out);
  });

  for (const shell of ['bash', 'zsh', 'fish'] as const) {
    test(`for ${shell} have no syntax error`, needs(shell), async () => {
      const { out } = await runKeelctl({ args: ['completion', shell] });
      // Node's stdin for a child is a socket, from which fish reads no script.
      execFileSync('sh', ['-c', 'cat | "$0" -n', findProgram(shell)!], { input: out });
    });
  }
});

const missing = !existsSync(program) ? `${program} is not built` : onPath('bash') === undefined ? 'no bash' : undefined;

describe('completion in bash', skipFor(missing), () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'completion-'));
    for (const [name, file] of Object.entries({ keelctl: program, keel: KEEL_PROGRAM })) {
      writeFileSync(join(folder, name), `#!/bin/sh\nexec '${process.execPath}' '${file}' "$@"\n`, { mode: 0o755 });
    }
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  /** Completions that bash offers for a line with the cursor at its end. */
  const offered = (line: string, verb = ''): string[] => {
    const [name] = line.split(' ');
    const script = `
      eval "$(${name} completion bash ${verb})"
      COMP_LINE=$1 COMP_POINT=\${#1}
      _${name}_complete
      printf '%s\\n' "\${COMPREPLY[@]}"`;
    const env = { ...process.env, PATH: `${folder}:${process.env.PATH}` };
    const out = execFileSync('bash', ['-c', script, 'bash', line], { env, encoding: 'utf8' });
    return out.split('\n').filter((word) => word !== '');
  };

  test('inserts a single candidate', () => expect(offered('keelctl lease gr')).toEqual(['grant']));
  test('lists several candidates with descriptions', () =>
    expect(offered('keelctl --endpoints 127.0.0.1:1 l')).toEqual([
      'lease  (Lease related commands. Use `keelctl lease --help` to see subcommands)',
      'limit  (Slows down or cuts off a user or an address. Use `keelctl limit --help` to see subcommands)',
      'lock   (Acquires a named lock)',
      'ls     (Lists the keys and directories one level below a prefix)',
    ]));
  test('lists several candidates without descriptions', () =>
    expect(offered('keelctl l', '--no-descriptions')).toEqual(['lease', 'limit', 'lock', 'ls']));
  test('completes flags', () => expect(offered('keelctl get --cons')).toEqual(['--consistency']));
  test('completes the values of a flag', () => expect(offered('keelctl get --order D')).toEqual(['DESCEND']));
  test.each([
    ['keel k', 'kube'],
    ['keel server --name a --wal', '--wal-dir'],
    ['keel --initial-cluster-state e', 'existing'],
    ['keel kube --secure', '--secure-port'],
    ['keel cluster --config x rest', 'restart'],
    ['keel cluster up --t', '--tls'],
    ['keel ini', 'init'],
    ['keel init prod a=one --ba', '--backup-url'],
    ['keel completion z', 'zsh'],
  ])('completes "%s" to %s', extended, (line, word) => expect(offered(line)).toEqual([word]));
  test.each([
    ['a', 'a', 'a $(b);c', 'a\\ \\$\\(b\\)\\;c'],
    ['a\\ ', 'a\\ ', 'a b', 'a\\ b'],
    ['user:4', '4', 'user:42', '42'],
    ['"user:4', 'user:4', 'user:4 $(b)!c', 'user:4 \\$(b)"\\!"c'],
    ["'a", 'a', "a'b $c", "a'\\''b $c"],
    ['"', '', '!a;b!', '""\\!"a;b"\\!""'],
  ])('after "%s", replaces "%s" so that the key "%s" stays one word', async (typed, replaced, key, inserted) => {
    // The real program gives up on a busy machine, so a function answers in its place.
    const script = `
      ${(await runKeelctl({ args: ['completion', 'bash'] })).out}
      keelctl() { printf '%s\\n:4\\n' "$key"; }
      key=$3 COMP_LINE=$1 COMP_POINT=\${#1}
      _keelctl_complete keelctl "$2"
      printf %s "\${COMPREPLY[@]}"`;
    const args = ['-c', script, 'bash', `keelctl get ${typed}`, replaced, key];
    expect(execFileSync('bash', args, { encoding: 'utf8' })).toBe(inserted);
  });
  test.each([
    [`--user 'root:p! w' get "/a`, '[--user][root:p! w][get][/a]'],
    ['--cacert ~/ca.pem --key "~/k" get ', '[--cacert][/h/ca.pem][--key][~/k][get][]'],
    ['put "$(echo ran)\\"\\n" a\\ b', '[put][$(echo ran)"\\n][a b]'],
  ])('asks the program about %s without quotes, and runs nothing in it', async (typed, asked) => {
    const script = `
      ${(await runKeelctl({ args: ['completion', 'bash'] })).out}
      keelctl() { shift; printf '[%s]' "$@" >&3; echo :4; }
      HOME=/h COMP_LINE=$1 COMP_POINT=\${#1}
      _keelctl_complete 3>&1`;
    expect(execFileSync('bash', ['-c', script, 'bash', `keelctl ${typed}`], { encoding: 'utf8' })).toBe(asked);
  });
  test.each(['%', '*'])('inserts no description with the kind of completion that readline calls %s', async (kind) => {
    const script = `
      ${(await runKeelctl({ args: ['completion', 'bash'] })).out}
      keelctl() { printf 'a1\\t$(x)\\na2\\ty\\n:4\\n'; }
      COMP_TYPE=${kind.charCodeAt(0)} COMP_LINE='keelctl move-leader a' COMP_POINT=21
      _keelctl_complete
      echo "\${COMPREPLY[@]}"`;
    expect(execFileSync('bash', ['-c', script], { encoding: 'utf8' })).toBe('a1 a2\n');
  });
  test('offers nothing for arguments', () => expect(offered('keelctl get key ')).toEqual([]));
});
