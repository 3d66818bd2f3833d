import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { hashSync } from 'bcryptjs';
import { afterEach, describe, expect, test } from 'vitest';
import { KeelClient } from '../../../../src/client/index.js';
import { etcdctlBinary } from '../../../support/programs/binaries.js';
import { Members } from '../../../support/servers/members.js';
import { needs } from '../../../support/vitest/tiers.js';

const PASSWORD = ' pässword: $x ';
const HASH = hashSync(PASSWORD, 4);

const members = new Members();
afterEach(() => members.dispose());

function start(content: string | Buffer | null) {
  const initialRootPasswordFile = members.path('password');
  if (content !== null) writeFileSync(initialRootPasswordFile, content);
  return members.start({ config: { initialRootPasswordFile, bcryptCost: 4 } });
}

const post = (url: string, body: object) => fetch(url, { method: 'POST', body: JSON.stringify(body) });

describe('--initial-root-password-file', () => {
  test.each([
    ['a password', PASSWORD],
    ['a password with a line break', `${PASSWORD}\n`],
    ['a password that PowerShell has saved', Buffer.from(`\ufeff${PASSWORD}\r\n`, 'utf16le')],
    ['a hash', `${HASH}\n`],
    ['a hash of htpasswd', `$2y${HASH.slice(3)}\n\n`],
  ])('takes %s, and leaves the clear password in no file and no log line', async (_, content) => {
    const member = await start(content);
    const logIn = (password: string) =>
      post(`${member.clientUrls[0]}/v3/auth/authenticate`, { name: 'root', password });
    expect([(await logIn(PASSWORD)).ok, (await logIn(HASH)).ok]).toEqual([true, false]);
    await member.stop();
    const paths = readdirSync(members.path('data'), { recursive: true }).map((name) =>
      members.path('data', String(name)),
    );
    expect(paths.filter((path) => statSync(path).isFile() && readFileSync(path).includes(PASSWORD))).toEqual([]);
    expect(JSON.stringify(members.log)).not.toMatch(/pässword|\$04\$/);
  });

  test.each([
    ['cannot be read', null],
    ['is empty', ' \n'],
    ['is not text in UTF-8', Buffer.from('pässword', 'latin1')],
    ['has more than one line', 'root\nsecret'],
    ['has a password of more than 72 bytes', 'ä'.repeat(37)],
    ['has a malformed bcrypt hash', HASH.slice(0, -1)],
    ['has a malformed bcrypt hash, or other text beside the hash', `root:${HASH}`],
  ])('founds no cluster if the file %s', async (problem, content) => {
    await expect(start(content)).rejects.toThrow(`--initial-root-password-file=${members.path('password')} ${problem}`);
    const { clientUrls } = await start(PASSWORD);
    expect((await post(`${clientUrls[0]}/v3/auth/authenticate`, { name: 'root', password: PASSWORD })).ok).toBe(true);
  });

  test('refuses anonymous clients that come before the member is ready, by gRPC, the gateway and the dialer', async () => {
    const { clientUrls, dialer } = await start(PASSWORD);
    const clients = [new KeelClient({ endpoints: [...clientUrls] }), new KeelClient({ endpoints: 'local', dialer })];
    const outcomes = await Promise.all([
      post(`${clientUrls[0]}/v3/kv/range`, { key: 'aw==', serializable: true }).then((response) => response.text()),
      ...clients.map((client) => client.get('k', { serializable: true }).then(String, String)),
    ]);
    await Promise.all(clients.map((client) => client.close()));
    for (const outcome of outcomes) expect(outcome).toContain('user name is empty');
  });

  test(
    'lets etcdctl manage root, and a restart undoes neither a new password nor auth disable',
    needs('etcdctl'),
    async () => {
      let member = await start(HASH);
      const etcdctl = async (args: string[], input = '') => {
        const flags = [`--endpoints=${member.clientUrls[0]}`, '--dial-timeout=30s', '--command-timeout=30s'];
        const running = promisify(execFile)(etcdctlBinary()!, [...flags, ...args]);
        running.child.stdin?.end(input);
        return (await running).stdout;
      };
      const restart = async () => {
        await member.stop();
        member = await start(HASH);
      };
      await expect(etcdctl(['put', 'k', 'v'])).rejects.toThrow('user name is empty');
      expect(await etcdctl([`--user=root:${PASSWORD}`, 'role', 'list'])).toBe('root\n');
      await etcdctl([`--user=root:${PASSWORD}`, 'user', 'passwd', 'root', '--interactive=false'], 'changed\n');
      await restart();
      await etcdctl(['--user=root:changed', 'auth', 'disable']);
      await restart();
      expect(await etcdctl(['put', 'k', 'v'])).toBe('OK\n');
    },
  );
});
