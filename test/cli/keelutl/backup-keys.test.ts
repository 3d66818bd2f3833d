// @module-tag extended
/** `keelutl backup restore-keys` and `keelctl backup now`, with a real member and an encrypted backup. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { brotliDecompressSync } from 'node:zlib';
import { Decrypter, generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { KeelClient } from '../../../src/client/index.js';
import type { RunningMember } from '../../../src/index.js';
import { nullLogger, startMember } from '../../../src/index.js';
import { checkBackup } from '../../../src/store/embed/backup-check.js';
import { memberDefaults } from '../../../src/store/server/config.js';
import { noNamespace } from '../../support/network/loopback-only.js';
import { KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { runKeelutl } from '../../support/programs/utl.js';
import { untilPasses } from '../../support/time/until.js';
import { skipFor } from '../../support/vitest/tiers.js';

const SECRET = 'a value that must not be readable. '.repeat(3000);

let dir: string;
let url: string;
let identity: string;
let keel: RunningMember;
let client: KeelClient;

const start = (config: object) =>
  startMember({ config, listenPeerUrls: [], listenClientUrls: ['http://127.0.0.1:0'], logger: nullLogger });
const backupNow = (member = keel) => runKeelctl({ args: ['--endpoints', member.clientUrls[0]!, 'backup', 'now'] });
const restore = (...flags: string[]) =>
  runKeelutl(['backup', 'restore-keys', url, '--endpoints', keel.clientUrls[0]!, '--command-timeout=60s', ...flags]);

/** Returns the flags that name the present state, once it is in the backup. */
async function present(prefix: string): Promise<string[]> {
  const { code, out, err } = await backupNow();
  expect(code, err).toBe(0);
  return ['--prefix', prefix, '--revision', /^Snapshot of revision (\d+) /.exec(out)![1]!, '-i', join(dir, 'key')];
}

async function stateOf(prefix: string): Promise<string[]> {
  const { kvs } = await client.get(prefix, { prefix: true });
  return kvs.map(({ key, value, lease }) => `${key}=${value}${lease === 0n ? '' : ` lease ${lease}`}`);
}

beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), 'keelutl-keys-'));
  url = pathToFileURL(join(dir, 'backup')).href;
  identity = await generateIdentity();
  writeFileSync(join(dir, 'key'), `# created by a test\n${identity}\n`);
  writeFileSync(join(dir, 'other-key'), await generateIdentity());
  keel = await start({
    dataDir: join(dir, 'data'),
    backupUrl: url,
    backupEncryptTo: await identityToRecipient(identity),
  });
  await keel.ready;
  client = new KeelClient({ endpoints: keel.clientUrls[0]!, requestTimeoutMs: 60_000 });
});
afterAll(async () => {
  await client.close();
  await keel.stop();
  rmSync(dir, { recursive: true, force: true });
});

describe('keelutl backup restore-keys', () => {
  test('writes the missing keys of the prefix, overwrites only if asked, and never deletes', async () => {
    for (const key of ['a/changed', 'a/deleted', 'a/same', 'a0']) await client.put(key, 'old');
    const flags = await present('a/');
    for (const key of ['a/deleted', 'a0']) await client.delete(key);
    for (const key of ['a/changed', 'a/new']) await client.put(key, 'new');
    const dry = await restore(...flags, '--dry-run', '--overwrite');
    expect(dry.out).toMatch(/Dry run, nothing was written.*: 1 created, 1 overwritten, 1 unchanged\n$/);
    expect(await stateOf('a')).toEqual(['a/changed=new', 'a/new=new', 'a/same=old']);
    const { out } = await restore(...flags);
    expect(out.split('\n').slice(0, 2).sort()).toEqual(['create a/deleted', 'differs a/changed']);
    expect(await stateOf('a')).toEqual(['a/changed=new', 'a/deleted=old', 'a/new=new', 'a/same=old']);
    await restore(...flags, '--overwrite');
    expect(await stateOf('a')).toEqual(['a/changed=old', 'a/deleted=old', 'a/new=new', 'a/same=old']);
  });

  test('keeps a key that somebody creates just before the key would come back', async () => {
    await client.put('raced', 'old');
    const flags = await present('raced');
    await client.delete('raced');
    const { txn } = KeelClient.prototype;
    const spy = vi.spyOn(KeelClient.prototype, 'txn').mockImplementationOnce(async function (
      this: KeelClient,
      ...args
    ) {
      await client.put('raced', 'theirs');
      return txn.apply(this, args);
    });
    onTestFinished(() => spy.mockRestore());
    expect((await restore(...flags)).out).toContain('differs raced');
    expect(await stateOf('raced')).toEqual(['raced=theirs']);
  });

  test('gives a missing key its lease, and leaves a key that exists on its own lease', async () => {
    const [living, ended, later] = [1n, 2n, 3n];
    for (const id of [living, ended, later]) await client.lease.grant(3600, { id });
    await client.put('b/ended', 'old', { lease: ended });
    for (const key of ['b/living', 'b/taken']) await client.put(key, 'old', { lease: living });
    const flags = await present('b/');
    await client.lease.revoke(ended);
    await client.delete('b/living');
    await client.put('b/taken', 'new', { lease: later });
    expect((await restore(...flags, '--overwrite')).out).toContain('1 left out because their lease has ended');
    expect(await stateOf('b/')).toEqual(['b/living=old lease 1', 'b/taken=old lease 3']);
    await restore(...flags, '--without-leases');
    expect(await stateOf('b/ended')).toEqual(['b/ended=old']);
  });

  test.each([
    [['--revision=1'], 128, 'give the keys to restore as --prefix P'],
    [['--prefix=a', '--revision=1', '--identity=-', '--user=ann'], 128, 'give the password as --password'],
    [['--prefix=a'], 128, 'give the state to restore as --time T or --revision N'],
    [
      ['--prefix=a', '--revision=1'],
      1,
      'the backup is encrypted; give the file with its secret key as --identity FILE',
    ],
  ])('refuses %s', async (flags, code, text) => {
    await present('');
    expect(await restore(...flags)).toMatchObject({ code, err: expect.stringContaining(text) });
  });

  test(
    'works as in a pod: with the key on standard input, and a read-only temporary folder',
    skipFor(noNamespace()),
    async () => {
      await client.put('pod/key', 'old');
      const flags = (await present('pod/')).with(-1, '-');
      await client.delete('pod/key');
      const volume = mkdtempSync(join(dir, 'volume-'));
      const TMPDIR = mkdtempSync(join(dir, 'read-only-'));
      const keelutl = [process.execPath, join(dirname(KEEL_PROGRAM), 'keelutl.js')];
      const command = [...keelutl, 'backup', 'restore-keys', url, '--endpoints', keel.clientUrls[0]!, ...flags];
      const script = 'mount -t tmpfs -o ro none "$TMPDIR" && exec "$@" --command-timeout=60s';
      const options = { cwd: volume, env: { PATH: process.env.PATH, TMPDIR } };
      const running = promisify(execFile)('unshare', ['-rm', 'sh', '-c', script, 'sh', ...command], options);
      running.child.stdin!.end(identity);
      await running;
      expect(await stateOf('pod/')).toEqual(['pod/key=old']);
      expect(readdirSync(volume)).toEqual([]);
    },
  );

  test('fails if the state has no key with the prefix', async () => {
    expect(await restore(...(await present('none/')))).toMatchObject({
      code: 1,
      err: expect.stringContaining('has no key with the prefix none/'),
    });
  });
});

describe('an encrypted backup', () => {
  test('is made of compressed age files', async () => {
    await client.put('secret', SECRET);
    await present('');
    await untilPasses(() => expect(keel.member.metrics().backup?.lagSeconds).toBe(0));
    const decrypter = new Decrypter();
    decrypter.addIdentity(identity);
    const names = readdirSync(join(dir, 'backup'), { recursive: true, encoding: 'utf8' }).filter((name) =>
      /\.(snap|log)/.test(name),
    );
    const plain: Buffer[] = [];
    for (const stored of names.map((name) => readFileSync(join(dir, 'backup', name)))) {
      expect(stored.length).toBeLessThan(SECRET.length / 7);
      plain.push(brotliDecompressSync(await decrypter.decrypt(new Uint8Array(stored))));
    }
    expect(Buffer.concat(plain).includes(SECRET)).toBe(true);
  });

  test('is verified without a key by its checksums, and fails with the wrong key', async () => {
    await present('');
    const verify = (...flags: string[]) => runKeelutl(['backup', 'verify', url, ...flags]);
    expect(await verify()).toMatchObject({ code: 0, err: expect.stringContaining('by their checksums alone') });
    expect(await verify('--identity', join(dir, 'key'))).toMatchObject({ code: 0, err: '' });
    expect(await verify('-i', join(dir, 'other-key'), '-i', join(dir, 'key'))).toMatchObject({ code: 0, err: '' });
    expect(await verify('--identity', join(dir, 'other-key'))).toMatchObject({
      code: 1,
      out: expect.stringContaining('is encrypted to a key that --identity does not have'),
    });
  });

  test('is refused a secret key in place of a public one, which the error does not quote', async () => {
    const config = { dataDir: join(dir, 'refused'), backupUrl: url, backupEncryptTo: identity };
    await expect(start(config)).rejects.toThrow(
      /^--backup-encrypt-to: key 1 is no public key in the age format, which begins with age1$/,
    );
  });
});

test('list and verify show the unencrypted files of a member that has lost its key', async () => {
  const backupUrl = pathToFileURL(join(dir, 'mixed')).href;
  for (const backupEncryptTo of [await identityToRecipient(identity), '']) {
    const member = await start({ dataDir: join(dir, 'forgetful'), backupUrl, backupEncryptTo });
    await member.ready;
    const { code } = await backupNow(member).finally(() => member.stop());
    expect(code).toBe(0);
    const listed = await runKeelutl(['backup', 'list', backupUrl]);
    const verified = await runKeelutl(['backup', 'verify', backupUrl]);
    const [{ unencryptedFiles }] = JSON.parse((await runKeelutl(['backup', 'list', backupUrl, '-w', 'json'])).out);
    const shown = [listed.out, listed.err, verified.err].map((text) => text.includes('unencrypted'));
    expect([...shown, unencryptedFiles > 0]).toEqual(Array(4).fill(backupEncryptTo === ''));
  }
});

test('a hardware key, which keelutl cannot use, gets a warning at the start', async () => {
  const hardware = 'age1tag1qw7wujwdt6295ylpe7j7cul2weanz40sm2freqmvv3f6fhe258w4c87gdez';
  const lines: LogLine[] = [];
  const backupEncryptTo = `${await identityToRecipient(identity)},${hardware}`;
  await checkBackup(memoryLogger(lines), { ...memberDefaults('m'), backupUrl: url, backupEncryptTo });
  expect(lines).toMatchObject([
    { level: 'warn', msg: expect.stringContaining('keelutl cannot'), fields: { key: hardware } },
  ]);
});

test('keelctl backup now is refused by a member without a backup', async () => {
  const other = await start({ dataDir: join(dir, 'other') });
  onTestFinished(() => other.stop());
  await other.ready;
  expect(await backupNow(other)).toMatchObject({
    code: 1,
    err: expect.stringContaining('this member has no --backup-url'),
  });
});
