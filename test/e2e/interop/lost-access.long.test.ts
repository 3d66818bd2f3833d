/** Real clients, each with a watch and a lease, while users and roles change. Needs Go, a JDK, Maven, and Debian's python3-etcd3 and patroni. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { cacheFolder, inJava, install, PROGRAMS } from '../../suites/clients/programs.js';
import { buildGoClient, GoClient } from '../../support/clients/go-client.js';
import { findProgram, KEEL_PROGRAM, onPath, REPO_ROOT } from '../../support/programs/binaries.js';
import { Cluster } from '../../support/servers/cluster.js';
import { until } from '../../support/time/until.js';
import { needs, skipFor } from '../../support/vitest/tiers.js';

/** Patroni keeps this key in its cache. */
const KEY = '/service/app/initialize';
const PREFIX = '/service/';
const LEASE_TTL_MS = 20_000;
const lacking = ['go', 'mvn', 'patroni'].find((program) => onPath(program) === undefined);
const OPTIONS = { ...skipFor(lacking && `no ${lacking} on PATH`), timeout: 480_000 };

/** Starts a client. @returns its lines: `created`, the values of KEY, and `ended: ...` for each error of its watch */
type Follow = (endpoints: string[], isAuthOn: boolean) => Promise<string[]>;

let dir: string;
let goProgram: string;

beforeAll(async () => {
  if (lacking) return;
  dir = mkdtempSync(join(tmpdir(), 'keel-access-'));
  writeFileSync(join(dir, 'secret'), 'a secret of the test');
  goProgram = await buildGoClient(dir);
  expect(await install(PROGRAMS.find(({ name }) => name === 'java')!, cacheFolder())).toBe(undefined);
}, 600_000);
afterAll(() => dir && rmSync(dir, { recursive: true }));

async function run([program, ...args]: readonly string[]): Promise<string[]> {
  const env = { ...process.env, PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION: 'python' };
  const child = spawn(program!, args, { env, stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  return lines;
}

const login = (hasOne: boolean): string[] => (hasOne ? ['app', 'p'] : ['', '']);
const PYTHON = ['/usr/bin/python3', join(REPO_ROOT, 'test', 'testdata', 'python', 'follow.py')];

const CLIENTS = {
  go: async (endpoints) => {
    const client = new GoClient(goProgram, endpoints, { user: 'app', password: 'p' });
    onTestFinished(() => client.close());
    await client.run({ op: 'hold', key: `${PREFIX}leases/go` });
    return client.start({ op: 'watch', key: KEY });
  },
  keel: async (endpoints) => {
    const client = new KeelClient({ endpoints, auth: { name: 'app', password: 'p' }, requestTimeoutMs: 60_000 });
    onTestFinished(() => client.close());
    (await client.register(`${PREFIX}leases/keel`, '', { ttl: LEASE_TTL_MS / 1000 })).on('error', () => {});
    const lines: string[] = [];
    const { header } = await client.get(KEY);
    void (async () => {
      lines.push('created');
      for await (const { events } of client.watch(KEY, { startRevision: header.revision + 1 }))
        lines.push(...events.map(({ kv }) => kv.value.toString()));
    })().catch((err) => lines.push(`ended: ${err.message}`));
    return lines;
  },
  etcd3: async (hosts, isAuthOn) => {
    // This library fails if it has a password while authentication is off.
    const client = new Etcd3({ hosts, ...(isAuthOn && { auth: { username: 'app', password: 'p' } }) });
    onTestFinished(() => client.close());
    const lease = client.lease(LEASE_TTL_MS / 1000);
    onTestFinished(() => lease.release());
    await lease.put(`${PREFIX}leases/etcd3`).value('');
    const lines = ['created'];
    const watcher = await client.watch().key(KEY).create();
    watcher.on('put', ({ value }) => lines.push(value.toString()));
    watcher.on('error', (err) => lines.push(`ended: ${err.message}`));
    return lines;
  },
  jetcd: ([endpoint], isAuthOn) =>
    run([...inJava(join(cacheFolder(), 'java'), 'Follow'), `http://${endpoint}`, ...login(isAuthOn), KEY]),
  python: ([endpoint], isAuthOn) => run([...PYTHON, 'etcd3', endpoint!, ...login(isAuthOn), KEY]),
  patroni: ([endpoint]) => run([...PYTHON, 'patroni', endpoint!, ...login(true), KEY]),
} satisfies Record<string, Follow>;
type Name = keyof typeof CLIENTS;
const NAMES = Object.keys(CLIENTS) as Name[];

async function setUp(kind: string, { isAuthOn = true, names = NAMES, program = KEEL_PROGRAM } = {}) {
  const token = kind === 'simple' ? kind : `jwt,sign-method=HS256,priv-key=${join(dir, 'secret')},ttl=10m`;
  // Patroni 3.0 looks for etcd's own text under "error".
  const flags = [`--auth-token=${token}`, '--bcrypt-cost=4', '--gateway-legacy-errors'];
  const cluster = await Cluster.start({ program, flags });
  onTestFinished(() => cluster.dispose());
  const { endpoints } = cluster;
  const root = new KeelClient({ endpoints, auth: { name: 'root', password: 'p' }, requestTimeoutMs: 60_000 });
  onTestFinished(() => root.close());
  for (const name of ['root', 'app']) {
    await root.auth.userAdd(name, 'p');
    await root.auth.roleAdd(name);
    await root.auth.userGrantRole(name, name);
  }
  const grant = () => root.auth.roleGrantPermission('app', 'readwrite', PREFIX, { prefix: true });
  const revoke = () => root.auth.roleRevokePermission('app', PREFIX, { prefix: true });
  await grant();
  if (isAuthOn) await root.auth.enable();
  const lines = new Map<Name, string[]>();
  for (const name of names) {
    lines.set(name, await CLIENTS[name](endpoints, isAuthOn));
    await until(() => lines.get(name)!.includes('created'), `${name} watches`);
  }
  const valuesOf = (name: Name): string[] => lines.get(name)!.filter((line) => /^\d+$/.test(line));
  const written: string[] = [];
  const write = async (): Promise<void> => {
    await root.put(KEY, String(written.length + 1));
    written.push(String(written.length + 1));
  };
  /** Patroni shows only the newest value. */
  const expectAll = async (chosen: readonly Name[]): Promise<void> => {
    for (const name of chosen) {
      await until(
        () => valuesOf(name).at(-1) === written.at(-1),
        () => `${name} gets the last value: ${lines.get(name)!.slice(-3)}`,
      );
      if (name !== 'patroni') expect(valuesOf(name), name).toEqual(written);
    }
  };
  /** Waits until each client has been told, and checks that it has got no value since the last `expectAll`. */
  const expectEnded = async (chosen: readonly Name[], values: number): Promise<void> => {
    for (const name of chosen) {
      // Go's client closes its channel without an error after a cancellation.
      const end = () => lines.get(name)!.find((line) => line !== 'created' && !/^\d+$/.test(line));
      await until(() => end() !== undefined, `${name} learns that its watch has ended`);
      console.log(`${name}: ${end()}`);
      expect(valuesOf(name).at(-1), name).toBe(String(values));
    }
  };
  return { cluster, root, lines, grant, revoke, write, expectAll, expectEnded };
}

describe.each(['simple', 'jwt'])('with %s tokens', (kind) => {
  test(
    'all clients keep their watches and leases through 100 changes of other users, until a revoke',
    OPTIONS,
    async () => {
      const { root, grant, revoke, write, expectAll, expectEnded } = await setUp(kind);
      const leased = async () =>
        (await root.get(PREFIX, { prefix: true })).kvs
          .filter(({ lease }) => lease !== 0n)
          .map((kv) => kv.createRevision);
      const before = await leased();
      expect(before).toHaveLength(NAMES.length);
      for (let i = 0; i < 25; i++) {
        await root.auth.userAdd('other', 'p');
        await root.auth.userGrantRole('other', 'app');
        await write();
        await root.auth.userChangePassword('other', 'q');
        await root.auth.userDelete('other');
        await sleep(LEASE_TTL_MS / 20);
      }
      await expectAll(NAMES);
      expect(await leased()).toEqual(before);

      await revoke();
      await write();
      await grant();
      await expectAll(NAMES);

      await revoke();
      await write();
      await expectEnded(NAMES, 26);
    },
  );

  test('clients that log in again resume without a gap after a new password', OPTIONS, async () => {
    const { root, write, expectAll, expectEnded } = await setUp(kind);
    await write();
    await expectAll(NAMES);
    await root.auth.userChangePassword('app', 'p');
    for (let i = 0; i < 3; i++) await write();
    await expectAll(['go', 'keel', 'jetcd', 'patroni']);
    await expectEnded(['etcd3', 'python'], 1);
  });

  test(
    'clients with a password resume without a gap after `auth enable`, and the others are told',
    OPTIONS,
    async () => {
      const { root, write, expectAll, expectEnded } = await setUp(kind, { isAuthOn: false });
      await write();
      await expectAll(NAMES);
      await root.auth.enable();
      for (let i = 0; i < 3; i++) await write();
      await expectAll(['go', 'keel', 'patroni']);
      await expectEnded(['etcd3', 'jetcd', 'python'], 1);
    },
  );

  test('a rolling upgrade and the way back lose no event while users change', {
    ...OPTIONS,
    ...needs('keel-previous'),
  }, async () => {
    const old = findProgram('keel-previous')!;
    const { cluster, root, lines } = await setUp(kind, { names: ['go', 'keel'], program: old });
    let isDone = false;
    const load = async (work: (n: number) => Promise<unknown>, pauseMs: number): Promise<void> => {
      // The store's own history shows below which of the failed writes were applied.
      for (let n = 1; !isDone; n++) await Promise.all([work(n).catch(() => {}), sleep(pauseMs)]);
    };
    const loads = [load((n) => root.put(KEY, String(n)), 5), load((n) => root.auth.roleAdd(`other-${n}`), 500)];
    for (const program of [KEEL_PROGRAM, old]) {
      for (const name of cluster.names) {
        await sleep(3000);
        await cluster.stop(name);
        cluster.member(name).process.spec.program = program;
        await cluster.restart(name);
      }
    }
    isDone = true;
    await Promise.all(loads);
    await root.put(KEY, 'last');
    const history = ['created'];
    for await (const { events } of root.watch(KEY, { startRevision: 1 })) {
      history.push(...events.map(({ kv }) => kv.value.toString()));
      if (history.at(-1) === 'last') break;
    }
    console.log(`${history.length - 1} events`);
    for (const seen of lines.values()) await expect.poll(() => seen).toEqual(history);
  });
});
