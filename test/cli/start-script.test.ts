import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { needsSystem } from '../support/vitest/systems.js';

let dir: string;

/** A clone with nothing in it but what `npm start` looks at first. */
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-start-'));
  cpSync(join(REPO_ROOT, 'scripts'), join(dir, 'scripts'), { recursive: true });
  write('package-lock.json', '{"packages":{}}');
  write('src/a.ts', '');
  for (const file of ['tsconfig.json', 'tsconfig.build.json']) write(file, '{}');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function write(file: string, text: string): void {
  mkdirSync(dirname(join(dir, file)), { recursive: true });
  writeFileSync(join(dir, file), text);
}

/** `npm start` in a terminal where Ctrl-C is pressed as soon as what it runs says something. */
async function interrupted(env: Record<string, string> = {}): Promise<{ code: number; left: string[] }> {
  const start = spawn(process.execPath, ['scripts/start.mjs'], {
    cwd: dir,
    env: { ...process.env, ...env },
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const exited = once(start, 'exit');
  createInterface({ input: start.stdout }).once('line', () => process.kill(-(start.pid as number), 'SIGINT'));
  const [code] = (await exited) as [number];
  return { code, left: readdirSync(dir) };
}

/** A compiler that starts at once and never finishes. */
const SLOW_TSC = `require('node:fs').mkdirSync(process.argv.at(-1)); console.log('begun'); setTimeout(() => {}, 10000);`;

test(
  'Ctrl-C during the install of npm start ends npm at once, and the next start installs again',
  needsSystem('posix'),
  async () => {
    write('node_modules/.package-lock.json', '{"packages":{"node_modules/gone":{}}}');
    write(
      'npm.js',
      `require('node:fs').writeFileSync('pid', String(process.pid)); console.log('begun'); setInterval(() => {}, 1000);
     process.on('SIGINT', () => {});`,
    );
    const { code, left } = await interrupted({ npm_execpath: join(dir, 'npm.js') });
    expect(code).toBe(130);
    expect(() => process.kill(Number(readFileSync(join(dir, 'pid'), 'utf8')), 0)).toThrow('ESRCH');
    expect(left).not.toContain('dist.lock');
    expect(readdirSync(join(dir, 'node_modules'))).toEqual([]);
  },
);

test('npm start leaves no partial build after Ctrl-C or a killed build', needsSystem('posix'), async () => {
  write('node_modules/.package-lock.json', '{"packages":{}}');
  write('scripts/bundle.mjs', '');
  write('node_modules/typescript/bin/tsc', SLOW_TSC);
  // No process has such a number.
  write('dist.99999999/a.js', '');
  write('dist.lock/pid', '99999999');
  const { code, left } = await interrupted();
  expect(code).toBe(130);
  expect(left.filter((name) => name.startsWith('dist'))).toEqual([]);
});

test('two concurrent first runs of npm start install once, and a missing package is installed again', async () => {
  const list = '{"packages":{"node_modules/a":{"version":"1.0.0"}}}';
  write('package-lock.json', list);
  write('node_modules/.package-lock.json', list);
  // The install takes a moment, during which the second start arrives.
  write(
    'npm.js',
    `setTimeout(() => {
      const fs = require('node:fs');
      fs.mkdirSync('node_modules/a', { recursive: true });
      fs.writeFileSync('node_modules/a/package.json', '{}');
      fs.writeFileSync('node_modules/.package-lock.json', '${list}');
      fs.appendFileSync('installations', 'x');
    }, 500);`,
  );
  const start = () =>
    once(
      spawn(process.execPath, ['scripts/install.mjs'], {
        cwd: dir,
        env: { ...process.env, npm_execpath: join(dir, 'npm.js') },
        stdio: 'ignore',
      }),
      'exit',
    );
  expect(await Promise.all([start(), start()])).toEqual([
    [0, null],
    [0, null],
  ]);
  expect(readFileSync(join(dir, 'installations'), 'utf8')).toBe('x');
  expect(readdirSync(dir)).not.toContain('dist.lock');
});
