// @module-tag extended
/** Other people's clients know only the address of HAProxy, and their member stops serving without exiting. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { buildGoClient, GoClient } from '../support/clients/go-client.js';
import { freePorts, isListening } from '../support/network/ports.js';
import { plantWrongRow, writeUntilQuarantined } from '../support/servers/cluster/diverge.js';
import { Cluster } from '../support/servers/cluster.js';
import { startHaproxy } from '../support/servers/haproxy.js';
import { ApiServer } from '../support/servers/kube-apiserver.js';
import { remove } from '../support/slips/files.js';
import { PATIENCE_MS, until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const CALL_TIMEOUT_MS = 3000;
const PAUSE_MS = 200;

/** Each function makes one write, and returns whether it has succeeded. */
type Writers = Record<string, () => Promise<boolean>>;

interface Fault {
  /** Runs before the clients get their connections to m1. */
  prepare?(cluster: Cluster): Promise<void>;
  cause(cluster: Cluster): Promise<void>;
}

const FAULTS: Record<string, Fault> = {
  'has lost its data directory': { cause: (cluster) => remove(cluster.member('m1').dataDir) },
  'is in quarantine': {
    prepare: (cluster) => plantWrongRow(cluster, 'm1'),
    cause: (cluster) => writeUntilQuarantined(cluster, 'm1'),
  },
};

async function expectRecovery(fault: Fault, users: boolean, connect: (endpoint: string) => Promise<Writers>) {
  // With this flag, a diverged member stays in quarantine, and does not exit for its repair.
  const cluster = await Cluster.start({ users, flags: ['--on-disk-damage=stop', '--bcrypt-cost=4'] });
  onTestFinished(() => cluster.dispose());
  const m1 = cluster.member('m1');
  const isReady = async (): Promise<boolean> => (await fetch(`http://${m1.endpoint}/readyz`)).ok;
  const bind = `127.0.0.1:${(await freePorts(1))[0]}`;
  const options = { dir: cluster.dir, bind, check: '/readyz', endpoints: cluster.endpoints };
  const haproxy = startHaproxy(options);
  const writers = Object.entries(await connect(bind));
  const untilWorks = ([name, write]: (typeof writers)[number]) => until(write, name, PATIENCE_MS, PAUSE_MS);

  // A new HAProxy brings all connections to m1.
  haproxy.kill('SIGKILL');
  await once(haproxy, 'exit');
  await fault.prepare?.(cluster);
  await until(isReady);
  startHaproxy(options);
  await until(() => isListening(`http://${bind}`));
  await Promise.all(writers.map(untilWorks));
  expect(await isReady()).toBe(true);

  await fault.cause(cluster);
  const faultAt = performance.now();
  await until(async () => !(await isReady()));
  const measure = async (writer: (typeof writers)[number]) => {
    await untilWorks(writer);
    return { name: writer[0], ms: Math.round(performance.now() - faultAt) };
  };
  const recoveries = await Promise.all(writers.map(measure));
  console.log(recoveries.map(({ name, ms }) => `${name} worked again after ${ms} ms`).join('\n'));
  expect([m1.process.running, await isReady()]).toEqual([true, false]);

  // The time limit is the subject. Most of it is a reserve for a busy machine.
  expect(recoveries.filter(({ ms }) => ms > 15_000)).toEqual([]);
}

describe('the Go client and etcd3, with a password, go on at another member', needs('haproxy', 'go'), () => {
  let folder: string;
  let program: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'keel-go-client-'));
    program = await buildGoClient(folder);
  }, 600_000);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  async function connect(endpoint: string): Promise<Writers> {
    const go = new GoClient(program, [endpoint], { user: 'app', password: 'secret' });
    onTestFinished(() => go.close());
    const etcd3 = new Etcd3({ hosts: `http://${endpoint}`, auth: { username: 'app', password: 'secret' } });
    onTestFinished(() => etcd3.close());
    return {
      "etcd's Go client": async () => (await go.run({ op: 'put', key: 'go', timeoutMs: CALL_TIMEOUT_MS }))[0] === 'ok',
      etcd3: () =>
        etcd3
          .put('etcd3')
          .value('')
          .exec()
          .then(Boolean, () => false),
    };
  }

  test.each(Object.keys(FAULTS))('when theirs %s', { timeout: 300_000 }, (name) =>
    expectRecovery(FAULTS[name]!, true, connect),
  );
});

describe('a kube-apiserver goes on at another member', needs('haproxy', 'kube-apiserver'), () => {
  async function connect(endpoint: string): Promise<Writers> {
    const server = await ApiServer.start([endpoint]);
    onTestFinished(() => server.stop());
    const creates = (group: string, plural: string) => async () => {
      const path = `/${group}/namespaces/default/${plural}?timeout=${CALL_TIMEOUT_MS}ms`;
      // The server may close the connection of a request that has timed out.
      const response = await server.call('POST', path, { metadata: { generateName: 'test-' } }).catch(() => undefined);
      return response?.status === 201;
    };
    return {
      'creating a Secret': creates('api/v1', 'secrets'),
      'creating a Lease': creates('apis/coordination.k8s.io/v1', 'leases'),
    };
  }

  test.each(Object.keys(FAULTS))('when its member %s', { timeout: 600_000 }, (name) =>
    expectRecovery(FAULTS[name]!, false, connect),
  );
});
