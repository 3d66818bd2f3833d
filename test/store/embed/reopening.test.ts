/** An embedded member without an `onFatal` of its own, whose files are lost and may come back. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import type { Logger, StartOptions } from '../../../src/index.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { isListening } from '../../support/network/ports.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { runProgram } from '../../support/programs/run-program.js';
import { copy, listing, pathOf } from '../../support/slips/files.js';
import { LARGE, Ledger, readKeys, TINY } from '../../support/slips/ledger.js';
import { PATIENCE_MS, until } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { DEFAULT_ON_FATAL, useMembers } from './members.js';

const { path, start } = useMembers();

/** The member looks for its files several times within this time. */
const SEVERAL_LOOKS_MS = 1600;

async function startWithKeys(options: StartOptions = {}) {
  const lines: string[] = [];
  const note = (text: string): void => void lines.push(text);
  const logger: Logger = { debug: note, info: note, warn: note, error: note, with: () => logger, enabled: () => true };
  const keel = await start('data', { logger, ...DEFAULT_ON_FATAL, ...options });
  await keel.ready;
  const client = new RawClient(new URL(keel.clientUrls[0]!).host);
  onTestFinished(() => client.close());
  const ledger = new Ledger();
  await ledger.mustWrite(client, LARGE);
  const statusOf = async (page: string): Promise<number> => (await fetch(`${keel.clientUrls[0]}/${page}`)).status;
  const hasLogged = (text: string): boolean => lines.some((line) => line.includes(text));
  return {
    keel,
    hasLogged,
    async moveAside(from: string) {
      lines.length = 0;
      renameSync(from, path('aside'));
      await until(() => hasLogged('closed the member'), 'the member to halt');
    },
    async expectServes() {
      await ledger.mustWrite(client, TINY);
      expect([...(await readKeys(client))]).toEqual(expect.arrayContaining(ledger.acknowledged));
      expect(await statusOf('readyz')).toBe(200);
    },
    expectFlushes: () => ledger.mustFlush(client, keel.clientUrls[0]!),
    async expectStaysStopped() {
      const files = listing(path(''));
      await sleep(SEVERAL_LOOKS_MS);
      expect(await ledger.write(client, TINY)).toBe(false);
      expect([await statusOf('readyz'), await statusOf('livez')]).toEqual([503, 200]);
      expect(listing(path(''))).toEqual(files);
    },
  };
}

describe('a member that has lost its files', needsSystem('posix'), () => {
  test('serves all its keys again each time that they are back, also to a watch through its dialer', async () => {
    const { keel, moveAside, expectServes } = await startWithKeys();
    await using local = new KeelClient({ endpoints: 'local', dialer: keel.dialer });
    const values: string[] = [];
    const watch = local.watch('watched').on('event', ({ kv }) => values.push(String(kv.value)));
    await watch.created();
    for (const target of ['data', 'store', 'segment'] as const) {
      const moved = pathOf(target, path('data'));
      await moveAside(moved);
      renameSync(path('aside'), moved);
      await expectServes();
    }
    await local.put('watched', 'after the return');
    await expect.poll(() => values).toEqual(['after the return']);
    expect(keel.member.hasLostPath).toBe(false);
  });

  const IMPOSTORS: Record<string, () => unknown> = {
    'a copy': () => copy(path('aside'), path('data')),
    'an empty directory': () => mkdirSync(path('data')),
    'its directory with an emptied store': () => {
      const store = pathOf('store', path('aside'));
      for (const name of readdirSync(store)) rmSync(join(store, name), { recursive: true });
      renameSync(path('aside'), path('data'));
    },
    // The file system would give the copy the inode numbers of deleted files, unless the member still had them open.
    'its directory with a copy of its deleted WAL': async () => {
      const wal = pathOf('wal', path('aside'));
      await copy(wal, path('spare'));
      rmSync(wal, { recursive: true });
      await copy(path('spare'), wal);
      renameSync(path('aside'), path('data'));
    },
  };

  test.each(Object.keys(IMPOSTORS))('stays stopped, and changes nothing, with %s at the path', async (name) => {
    const { moveAside, expectStaysStopped } = await startWithKeys();
    await moveAside(path('data'));
    await IMPOSTORS[name]!();
    await expectStaysStopped();
  });

  test.each(['keel', 'store', 'wal', 'segment'] as const)(
    'does not take a copy for its own %s if the two are swapped while it reopens',
    async (target) => {
      const { keel, moveAside, expectServes, expectStaysStopped } = await startWithKeys({
        listenPeerUrls: ['http://127.0.0.1:0'],
      });
      const part = pathOf(target, path('data'));
      await copy(part, path('spare'));
      await expectServes();
      await moveAside(part);
      renameSync(path('aside'), part);
      // A reopening binds the peer port before it reads the directory.
      await until(() => isListening(keel.peerUrls[0]!), 'the member to reopen', PATIENCE_MS, 0);
      renameSync(part, path('aside'));
      renameSync(path('spare'), part);
      await sleep(SEVERAL_LOOKS_MS);
      await until(async () => !(await isListening(keel.peerUrls[0]!)), 'the member to give up');
      await expectStaysStopped();
      renameSync(part, path('spare'));
      renameSync(path('aside'), part);
      await expectServes();
    },
  );

  test('repairs a store that was damaged while it was away', async () => {
    const { moveAside, hasLogged, expectServes } = await startWithKeys();
    await moveAside(path('data'));
    const store = pathOf('store', path('aside'));
    for (const name of readdirSync(store)) if (name.startsWith('MANIFEST')) writeFileSync(join(store, name), 'garbage');
    renameSync(path('aside'), path('data'));
    await expectServes();
    expect(hasLogged('damaged data was set aside')).toBe(true);
  });

  test('stays stopped, and says why, if an old copy was written over its files while they were away', async () => {
    const { moveAside, hasLogged, expectServes, expectStaysStopped } = await startWithKeys();
    await copy(path('data'), path('old'));
    await expectServes();
    await moveAside(path('data'));
    await copy(`${path('old')}/.`, path('aside'));
    renameSync(path('aside'), path('data'));
    await until(() => hasLogged('is not as the member has left it'));
    await expectStaysStopped();
  });

  test.each(['data', 'keel', 'wal'] as const)(
    'stays stopped if an old copy was written over its %s right after the move',
    async (target) => {
      const { keel, hasLogged, expectFlushes, expectStaysStopped } = await startWithKeys();
      await copy(path('data'), path('old'));
      await expectFlushes();
      // The member's thread is this one, so it cannot halt in between.
      renameSync(path('data'), path('aside'));
      execFileSync('cp', ['-a', `${pathOf(target, path('old'))}/.`, pathOf(target, path('aside'))]);
      await until(() => hasLogged('closed the member'), 'the member to halt');
      renameSync(path('aside'), path('data'));
      await until(() => hasLogged('is not as the member has left it') || !keel.member.hasLostPath);
      await expectStaysStopped();
    },
  );

  test('serves again if only the times of its files were changed while they were away', async () => {
    const { hasLogged, moveAside, expectServes } = await startWithKeys();
    await moveAside(path('data'));
    await sleep(SEVERAL_LOOKS_MS);
    execFileSync('find', [path('aside'), '-exec', 'touch', '{}', '+']);
    renameSync(path('aside'), path('data'));
    await until(() => hasLogged('is not as the member has left it') || hasLogged('has opened it again'));
    expect(hasLogged('has opened it again')).toBe(true);
    await expectServes();
  });

  test('stays stopped if its symbolic link leads elsewhere when they are back', async () => {
    for (const dir of ['disk', 'other']) mkdirSync(path(dir));
    symlinkSync(path('disk'), path('data'));
    const { moveAside, expectStaysStopped } = await startWithKeys();
    await moveAside(path('disk'));
    unlinkSync(path('data'));
    symlinkSync(path('other'), path('data'));
    renameSync(path('aside'), path('disk'));
    await expectStaysStopped();
  });

  test('stays stopped after their return if its program has passed onFatal', async () => {
    const { moveAside, expectStaysStopped } = await startWithKeys({ onFatal: () => {} });
    await moveAside(path('data'));
    renameSync(path('aside'), path('data'));
    await expectStaysStopped();
  });

  test('does not obey --force-new-cluster when they are back', async () => {
    const { keel, moveAside, hasLogged } = await startWithKeys({ config: { forceNewCluster: true } });
    await moveAside(path('data'));
    // Without this note, a restart would force a new cluster again.
    unlinkSync(path('aside/member/forced'));
    renameSync(path('aside'), path('data'));
    await until(() => hasLogged('cannot open it'));
    expect(keel.member.hasLostPath).toBe(true);
    expect(existsSync(path('data/member/forced'))).toBe(false);
  });

  test('keeps responding to probes while it cannot reopen, and tries again', async () => {
    const { keel, moveAside, hasLogged, expectServes } = await startWithKeys({
      listenPeerUrls: ['http://127.0.0.1:0'],
    });
    await moveAside(path('data'));
    const squatter = createServer();
    await new Promise<void>((done) => squatter.listen(Number(new URL(keel.peerUrls[0]!).port), '127.0.0.1', done));
    renameSync(path('aside'), path('data'));
    await until(() => hasLogged('cannot open it'));
    expect((await fetch(`${keel.clientUrls[0]}/livez`)).status).toBe(200);
    squatter.close();
    await expectServes();
  });

  const UNTIL_NOTICED = `while (!keel.member.hasLostPath) await sleep(50); await sleep(${SEVERAL_LOOKS_MS});`;

  /** Runs a program that deletes its member's directory, runs `then`, and stops the member. It returns once the process has exited. */
  function deleteThenStop(then: string) {
    const program = `
      import { rmSync } from 'node:fs';
      import { setTimeout as sleep } from 'node:timers/promises';
      import { nullLogger, startMember } from ${JSON.stringify(pathToFileURL(join(REPO_ROOT, 'dist', 'index.js')))};
      const dataDir = ${JSON.stringify(path('data'))};
      const keel = await startMember({ config: { dataDir }, listenClientUrls: [], listenPeerUrls: [], logger: nullLogger });
      await keel.ready;
      rmSync(dataDir, { recursive: true });
      ${then}
      await keel.stop();
      console.log('the program goes on');`;
    writeFileSync(path('program.mjs'), program);
    return runProgram(process.execPath, { args: [path('program.mjs')] });
  }

  test('lets its program exit if it notices the loss only while it stops', async () => {
    expect(await deleteThenStop('')).toMatchObject({ code: 0, out: 'the program goes on\n' });
  });

  test('does not end its program, and says once on stderr what to do', async () => {
    const { code, out, err } = await deleteThenStop(UNTIL_NOTICED);
    expect({ code, out }).toEqual({ code: 0, out: 'the program goes on\n' });
    expect(err.trim().split('\n')).toEqual([expect.stringMatching(/lost its data directory.*call stop\(\) before/)]);
  });
});
