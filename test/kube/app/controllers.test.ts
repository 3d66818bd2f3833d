// @module-tag extended
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger, nullLogger } from '../../../src/base/util/interfaces/log.js';
import { memorySockets } from '../../../src/kube/apiserver/http/memory-socket.js';
import type { RunningControllers } from '../../../src/kube/app/controllers.js';
import { controllersFor, selectControllers, startControllers } from '../../../src/kube/app/controllers.js';
import type { StartController } from '../../../src/kube/kit/index.js';
import {
  CONFIG_MAPS,
  DEPLOYMENTS,
  fromKubeconfig,
  HttpApiClient,
  isNotFound,
  LEASES,
  PODS,
} from '../../../src/kube/kit/index.js';
import { until } from '../../support/time/until.js';
import { withoutTimeouts } from '../../support/time/without-timeouts.js';
import { Plane } from '../support/plane.js';

const idle: StartController = () => ({ name: 'idle', stop: async () => {} });
const ALL = { 'a-controller': idle, 'b-controller': idle, c: idle };
const names = (...selection: string[]) => selectControllers(selection, ALL).map(([name]) => name);
const warningsIn = (lines: LogLine[]) => lines.filter(({ level }) => level !== 'info').map(({ msg }) => msg);

describe('--controllers', () => {
  test.each([
    [['*'], ['a-controller', 'b-controller', 'c']],
    [[], []],
    [
      ['*', '-b-controller'],
      ['a-controller', 'c'],
    ],
    [
      ['-b', '*'],
      ['a-controller', 'c'],
    ],
    [
      ['c', 'a'],
      ['a-controller', 'c'],
    ],
    [['-a'], []],
    [['a', '-a'], ['a-controller']],
  ])('%j: %j', (selection, expected) => {
    expect(names(...selection)).toEqual(expected);
  });

  test('an unknown controller name is refused', () => {
    expect(() => names('*', '-nope')).toThrow(
      '--controllers: "nope" is unknown; there are a-controller, b-controller, c',
    );
    expect(Object.keys(controllersFor({}))).toEqual(
      expect.arrayContaining(['deployment-controller', 'replicaset-controller']),
    );
  });
});

describe("controllers in the server's process", () => {
  let plane: Plane;
  /** Without controllers of its own. */
  let second: Plane;
  let client: HttpApiClient;
  beforeAll(async () => {
    plane = await Plane.start('embedded', { controllers: ['deployment', 'replicaset'] });
    client = new HttpApiClient(fromKubeconfig(plane.kube.kubeconfig));
    second = await Plane.start('embedded', { controllers: [] });
  });
  afterAll(async () => {
    client?.close();
    await second?.stop();
    await plane?.stop();
  });
  const holder = async () => {
    try {
      return (await client.resource(LEASES).get('kube-system', 'kube-controller-manager')).spec
        .holderIdentity as string;
    } catch (err) {
      if (isNotFound(err)) return '';
      throw err;
    }
  };

  test("create a Deployment's pods, and record the leader in the Lease", async () => {
    const template = { metadata: { labels: { app: 'x' } }, spec: { containers: [{ name: 'c', image: 'x' }] } };
    await client.resource(DEPLOYMENTS).create('default', {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'x', namespace: 'default' },
      spec: { replicas: 2, selector: { matchLabels: { app: 'x' } }, template },
    });
    await until(async () => (await client.resource(PODS).list('default')).items.length === 2, 'pods');
    expect(await holder()).toMatch(/_[0-9a-f-]{36}$/);
  });

  test('stop within seconds and without a warning while the server does not respond', async () => {
    // Nobody reads the other end.
    const client = { server: 'https://127.0.0.1:1', connect: () => memorySockets()[0] };
    const lines: LogLine[] = [];
    const running = startControllers({ client, log: memoryLogger(lines), controllers: [['idle', idle]] });
    await new Promise((done) => setTimeout(done, 50));
    await withoutTimeouts(15_000, () => running.stop());
    expect(warningsIn(lines)).toEqual([]);
  });

  test('run in one of two replicas, and the other takes over when it stops', async () => {
    const runs: string[] = [];
    const running = new Set<string>();
    const start = (identity: string): RunningControllers =>
      startControllers({
        client: fromKubeconfig(second.kube.kubeconfig),
        log: nullLogger,
        identity,
        retryMs: 50,
        controllers: [
          [
            'probe',
            () => {
              runs.push(identity);
              running.add(identity);
              return { name: 'probe', stop: async () => void running.delete(identity) };
            },
          ],
        ],
      });
    const a = start('a');
    await until(() => a.leading && running.has('a'), 'a to lead');
    const b = start('b');
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(b.leading).toBe(false);
    await a.stop();
    expect(running.size).toBe(0);
    await until(() => b.leading && running.has('b'), 'b to lead');
    await b.stop();
    expect(runs).toEqual(['a', 'b']);
    expect(running.size).toBe(0);
  });

  test.each([
    ['warn once when they lose the Lease', 'taken', [expect.stringContaining('lost the Lease')]],
    ['warn of nothing when they stop', 'kept', []],
  ])('%s', async (_, lease, warnings) => {
    const lines: LogLine[] = [];
    let isSynced = false;
    const watching: StartController = (context) => {
      void context.informers
        .of(PODS)
        .whenSynced()
        .then(() => (isSynced = true));
      // The informer outlives its client for as long as a controller takes to stop.
      return { name: 'watching', stop: () => new Promise((resolve) => setTimeout(resolve, 300)) };
    };
    const replica = startControllers({
      client: fromKubeconfig(plane.kube.kubeconfig),
      log: memoryLogger(lines),
      lease,
      retryMs: 50,
      leaseMs: 120_000,
      renewDeadlineMs: 100_000,
      controllers: [['watching', watching]],
    });
    await until(() => isSynced);
    if (lease === 'taken') {
      await client.resource(LEASES).patch('kube-system', lease, 'merge', { spec: { holderIdentity: 'another' } });
      await until(() => !replica.leading);
    }
    await replica.stop();
    expect(warningsIn(lines)).toEqual(warnings);
  });

  test('write nothing after losing the Lease, not even requests in flight', async () => {
    const writes = { failed: 0, done: 0 };
    const replica = startControllers({
      client: fromKubeconfig(second.kube.kubeconfig),
      log: nullLogger,
      identity: 'deposed',
      retryMs: 50,
      leaseMs: 1000,
      renewDeadlineMs: 900,
      controllers: [
        [
          'busy',
          ({ client: own }) => {
            // On a busy machine the Lease may run out before the first write; the next term then starts anew.
            if (writes.done === 0) writes.failed = 0;
            // A pass that takes its time: it does not look whether it is to stop.
            const pass = (async () => {
              while (writes.failed === 0 && writes.done < 100_000) {
                const note = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { generateName: 'note-' } };
                await own
                  .resource(CONFIG_MAPS)
                  .create('default', note)
                  .then(() => writes.done++)
                  .catch(() => writes.failed++);
              }
            })();
            return { name: 'busy', stop: () => pass };
          },
        ],
      ],
    });
    const other = new HttpApiClient(fromKubeconfig(second.kube.kubeconfig));
    await until(() => replica.leading && writes.done > 0, 'it to lead');
    const spec = { holderIdentity: 'another', renewTime: new Date().toISOString().replace('Z', '000Z') };
    await other.resource(LEASES).patch('kube-system', 'kube-controller-manager', 'merge', { spec });
    await until(() => writes.failed > 0, 'its calls to fail');
    await replica.stop();
    other.close();
  });
});
