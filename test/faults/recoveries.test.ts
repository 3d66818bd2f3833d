// @module-tag extended
/** Draws each recovery with its default flags in the simulator, while whole clients watch, keep a live map and take a lock. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Rng } from '../../src/base/util/rng.js';
import type { KeyValue } from '../../src/client/index.js';
import { KeelClient } from '../../src/client/index.js';
import type { SimNode } from '../../src/sim/env/node.js';
import { copyFiles, filesBelow, writeFiles } from '../../src/sim/selftest/faults/copies.js';
import { readerOf } from '../../src/sim/selftest/scenarios/restored.js';
import { ClientStage } from '../../src/sim/stage/client-stage.js';
import { TESTS_ALL } from '../support/vitest/slow.js';

const BACKUP_URL = 'file:///backup';
const RUN_MS_MAX = 300_000;

class Stage extends ClientStage {
  readonly rng: Rng;
  readonly operator: KeelClient;

  constructor(seed: number, size: number, config = {}) {
    super({ seed, size, config: { strictReconfigCheck: false, ...config } }, false);
    this.rng = new Rng(seed).split('recovery');
    this.operator = this.client('operator');
  }

  get nodes(): SimNode[] {
    return this.cluster.nodes;
  }

  client(name: string): KeelClient {
    const { timers, net } = this.addHost(name);
    const env = { clock: { now: () => this.now(), wall: () => this.now() }, timers, rng: this.rng.split(name) };
    return new KeelClient({ endpoints: this.endpoints, dialer: this.dialer(name, net, timers), env });
  }

  async until(isDone: () => boolean, ms = Number.POSITIVE_INFINITY): Promise<void> {
    for (const end = this.now() + ms; !isDone() && this.now() < end; ) await this.sleep(20);
  }

  /** Lets the clients see writes that the recovery then loses. */
  loseWrites(): Promise<void> {
    return this.sleep(this.rng.between(300, 2000));
  }

  /** The operator cuts the power during the first starts, and may forget the flag afterwards. */
  async force(node: SimNode): Promise<void> {
    for (let starts = 0; !node.ready; starts++) {
      node.crash('mixed');
      node.configure({ forceNewCluster: starts % 2 === 0 });
      // A member that has neither the flag nor an unfinished recovery may refuse to start.
      node.onFailure = (err) => starts % 2 === 0 && this.fail(err);
      node.start();
      if (starts === 0) node.crashAfterEvents(this.rng.between(1, 40), this.rng.pick(['process', 'mixed'] as const));
      await this.until(() => node.ready || !node.up, 3000);
    }
    node.crashAfterEvents(0, 'process');
  }

  /** Brings an old machine back as a new member, and stops the member that it has got its data from. */
  async handOver(from: SimNode, to: SimNode): Promise<void> {
    const entryOf = ({ config }: SimNode) => ({ name: config.name, peerUrls: config.advertisePeerUrls });
    await this.operator.cluster.memberAdd([...to.config.advertisePeerUrls]);
    to.loseVolume();
    to.configure({ initialClusterState: 'existing', initialCluster: [from, to].map(entryOf) });
    to.start();
    await this.until(() => to.ready);
    from.crash('process');
    from.start();
  }
}

const RECOVERIES: Record<string, { size: number; config?: object; run(stage: Stage): Promise<void> }> = {
  'a cluster is forced on a member that was behind': {
    size: 3,
    async run(stage) {
      const [behind, other] = stage.rng.shuffle([...stage.nodes]) as [SimNode, SimNode];
      behind.crash('mixed');
      await stage.sleep(2500);
      await stage.loseWrites();
      for (const node of stage.nodes) node.crash('process');
      await stage.force(behind);
      if (stage.rng.chance(1, 2)) await stage.handOver(behind, other);
    },
  },
  'a snapshot is restored': {
    size: 3,
    async run(stage) {
      const chunks: Buffer[] = [];
      for await (const { blob } of stage.operator.maintenance.snapshot(stage.endpoints[0]!)) chunks.push(blob);
      await stage.loseWrites();
      for (const node of stage.nodes) node.loseVolume();
      for (const node of stage.nodes)
        await new Promise<void>((done) => node.restore(readerOf(Buffer.concat(chunks)), done));
      stage.cluster.startAll();
    },
  },
  'a continuous backup is restored': {
    size: 1,
    config: { backupUrl: BACKUP_URL, autoRejoin: true },
    async run(stage) {
      await stage.sleep(5000);
      stage.cluster.objects.denials.set('*', ['write']);
      await stage.loseWrites();
      const [node] = stage.nodes as [SimNode];
      node.loseVolume();
      stage.cluster.objects.denials.clear();
      node.configure({ restoreFrom: BACKUP_URL });
      node.start();
    },
  },
  'a lone member accepts that its disk has lost synced writes': {
    size: 1,
    async run(stage) {
      const [node] = stage.nodes as [SimNode];
      const files = filesBelow(node, node.config.dataDir).filter((path) => !path.endsWith('.synced'));
      const older = copyFiles(node, files);
      await stage.loseWrites();
      node.crash('process');
      writeFiles(node, older);
      node.onFailure = () => {};
      node.start();
      await stage.until(() => node.ready || !node.up);
      expect(node.failure?.message).toContain('--force-new-cluster');
      await stage.force(node);
    },
  },
};

const describeKeys = (kvs: Iterable<KeyValue>): string[] =>
  [...kvs].map(({ key, value, modRevision }) => `${key}=${value}@${modRevision}`).sort();

/** Keeps a copy of the keys as the manual says: it reads them, watches from there, and reads again only after ERR_COMPACTED. */
async function mirror(client: KeelClient, copy: Map<string, KeyValue>, onReread: () => void): Promise<void> {
  for (;;) {
    const { kvs, header } = await client.get('app/', { prefix: true });
    copy.clear();
    for (const kv of kvs) copy.set(String(kv.key), kv);
    try {
      for await (const { events } of client.watch('app/', { prefix: true, startRevision: header.revision + 1 }))
        for (const { kv } of events) copy.set(String(kv.key), kv);
      return;
    } catch (err) {
      if ((err as { code?: string }).code !== 'ERR_COMPACTED') throw err;
      onReread();
    }
  }
}

async function play(stage: Stage, recover: (stage: Stage) => Promise<void>): Promise<void> {
  const clients = ['writer', 'watcher', 'reader', 'holder1', 'holder2'].map((name) => stage.client(name));
  const [writer, watcher, reader, ...holders] = clients as [KeelClient, KeelClient, KeelClient, ...KeelClient[]];
  await stage.until(() => stage.nodes.every(({ ready }) => ready));
  let isOver = false;
  const repeat = async (task: () => Promise<unknown>): Promise<void> => {
    while (!isOver)
      await task()
        .catch(() => {})
        .then(() => stage.sleep(stage.rng.between(20, 200)));
  };
  const copy = new Map<string, KeyValue>();
  let rereads = 0;
  const watching = mirror(watcher, copy, () => rereads++).catch((err) => isOver || stage.fail(err));
  const live = await reader.namespace('app/').text().live();
  const tokens: number[] = [];
  // Each write has a key of its own, so that no later write hides one that was missed.
  let writes = 0;
  const tasks = [
    repeat(() => writer.put(`app/${writes++}`, 'v')),
    ...holders.map((holder) =>
      repeat(() => holder.withLock('lock', async ({ token }) => tokens.push(token), { ttl: 3 })),
    ),
  ];
  await stage.sleep(stage.rng.between(500, 2000));
  await recover(stage);
  const holdsBefore = tokens.length;
  await stage.until(() => tokens.length > holdsBefore + 5);
  await stage.sleep(5000);
  isOver = true;
  await Promise.all(tasks);
  await stage.sleep(3000);

  const { kvs } = await stage.operator.get('app/', { prefix: true });
  expect(describeKeys(copy.values())).toEqual(describeKeys(kvs));
  expect(rereads).toBe(1);
  expect(live.size).toBe(kvs.length);
  expect(kvs.filter(({ key }) => !live.has(String(key).slice('app/'.length)))).toEqual([]);
  expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  const revisions = stage.nodes.flatMap(({ member }) => member?.revision ?? []);
  expect(new Set(revisions).size).toBe(1);
  await Promise.all([...clients, stage.operator].map((client) => client.close()));
  await watching;
}

test.each(Object.keys(RECOVERIES))(
  'no watcher misses a write without an error, and fencing tokens grow, when %s',
  (name) => {
    const { size, config, run } = RECOVERIES[name]!;
    const property = fc.asyncProperty(fc.noShrink(fc.nat()), (seed) => {
      const stage = new Stage(seed, size, config);
      return stage.drive(play(stage, run), () => expect(stage.now()).toBeLessThan(RUN_MS_MAX));
    });
    return fc.assert(property, { numRuns: TESTS_ALL ? 100 : 6 });
  },
  TESTS_ALL ? 1_200_000 : 120_000,
);
