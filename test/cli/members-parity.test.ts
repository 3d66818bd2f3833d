import { afterAll, beforeAll, expect, it } from 'vitest';
import type { StoreKind } from '../support/programs/binaries.js';
import type { CtlResult } from '../support/programs/ctl.js';
import { runEtcdctl, runKeelctl } from '../support/programs/ctl.js';
import { HEX_ID } from '../support/programs/hex-id.js';
import { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { describeNewestEtcd, storesNamed } from '../support/servers/stores.js';
import { PATIENCE_MS, untilPasses } from '../support/time/until.js';
import { utf8 } from './parity/mask.js';

/**
 * Covers what the lines of parity.test.ts, on one member, cannot show: a learner that is promoted, leadership that moves, and
 * commands that ask several endpoints. Told by etcdctl and by keelctl, of Keel and of a real etcd.
 */
const kinds = storesNamed();
const PROGRAMS = { etcdctl: runEtcdctl, keelctl: runKeelctl } as const;
const LEARNER_HEALTH = 'endpoint health --cluster -w fields';
type Program = keyof typeof PROGRAMS;

describeNewestEtcd(`keelctl and etcdctl on three members of ${kinds}`, () => {
  const clusters = new Map<StoreKind, Cluster>();
  beforeAll(async () => {
    await Promise.all(kinds.map(async (kind) => clusters.set(kind, await Cluster.start({ kind, size: 3 }))));
  });
  afterAll(() => Promise.all([...clusters.values()].map((cluster) => cluster.dispose())));

  it('print the same while a member is added, becomes leader and is removed', async () => {
    const told = await Promise.all(
      kinds.map(async (kind) => {
        const cluster = clusters.get(kind)!;
        return { kind, etcdctl: await story(cluster, 'etcdctl'), keelctl: await story(cluster, 'keelctl') };
      }),
    );
    for (const { kind, etcdctl, keelctl } of told) expect(keelctl, `keelctl on ${kind}`).toEqual(etcdctl);
    const comparable = told.map(({ etcdctl }) => etcdctl.filter((line) => !line.startsWith(LEARNER_HEALTH)));
    for (const lines of comparable) expect(lines).toEqual(comparable[0]);
  });
});

describeNewestEtcd(`endpoint status of ${kinds}`, () => {
  it.each(kinds)('of %s is printed alike by keelctl and etcdctl', async (kind) => {
    const cluster = await Cluster.start({ kind, size: 3 });
    try {
      for (const format of ['simple', 'table', 'fields', 'json']) {
        const args = ['--endpoints', cluster.endpoints.join(','), 'endpoint', 'status', '-w', format];
        // A cluster that has just begun agrees on its version, and its log grows by that.
        await untilPasses(async () => {
          const ours = await runKeelctl({ args });
          expect(ours).toEqual({ ...(await runEtcdctl({ args })), code: 0 });
        });
      }
    } finally {
      await cluster.dispose();
    }
  });
});

async function story(cluster: Cluster, program: Program): Promise<string[]> {
  const lines: string[] = [];
  const founders = [...cluster.members];
  // Each has its own folder; masked, the names are one.
  const newName = `n-${program}`;
  const fresh = await cluster.newcomer(newName);
  const names: Record<string, string> = {};
  const ask = async (args: string, endpoints = founders): Promise<CtlResult> => {
    const words = args.split(' ').map((word) => word.replace(/^\{(\w+)\}$/, (_, name: string) => names[name]!));
    const at = endpoints.map(({ endpoint }) => endpoint).join(',');
    return PROGRAMS[program]({ args: ['--endpoints', at, ...words] });
  };
  const tell = (args: string, result: CtlResult): CtlResult => {
    lines.push(mask(`${args}: ${result.code} ${inOrder(mask(utf8(result.out)))}${inOrder(mask(utf8(result.err)))}`));
    return result;
  };
  const say = async (args: string, endpoints = founders) => tell(args, await ask(args, endpoints));
  /** Again while it is not well enough, or not in sync yet. */
  const insist = async (args: string): Promise<CtlResult> => {
    for (const end = Date.now() + PATIENCE_MS; ; await sleep(100)) {
      const result = await ask(args);
      if (result.code === 0 || Date.now() > end) return tell(args, result);
    }
  };

  await say('put a 1');
  await cluster.converged();
  await say('endpoint health');
  await say('endpoint health -w table');
  await say('endpoint hashkv');
  await say('endpoint hashkv -w table');
  names.URL = fresh.peerUrl;
  const added = await insist(`member add ${newName} --learner --peer-urls=${fresh.peerUrl}`);
  names.ID = /Member +(\w+) added/.exec(added.out)?.[1] ?? '';
  await cluster.join(fresh);
  await say('member list');
  // etcd answers Unavailable here, and etcdctl retries a hundred times.
  if (cluster.kind === 'keel') await say(LEARNER_HEALTH);
  await insist('member promote {ID}');
  await say('member promote {ID}');
  await say('member list -w table');
  await insist('endpoint health --cluster -w table');
  const leader = await cluster.leader();
  const others = founders.filter(({ name }) => name !== leader);
  await say('move-leader {ID}', others);
  await say('move-leader {ID}');
  expect(await cluster.leader()).toBe(newName);
  await say('move-leader {ID}', [fresh]);
  await say('defrag --cluster');
  await say(`member update {ID} --peer-urls=${fresh.peerUrl}`);
  await say('member remove {ID}');
  await fresh.process.exited();
  await cluster.forget(newName);
  await cluster.leader();
  await say('member remove {ID}');
  await say('member list');
  return lines;

  function mask(text: string): string {
    let masked = text.replaceAll('etcdctl', 'keelctl');
    for (const { endpoint, peerPort } of [...founders, fresh]) {
      masked = masked.replaceAll(endpoint, 'EP').replaceAll(`127.0.0.1:${peerPort}`, 'PEER');
    }
    return masked
      .replace(/─+/g, '─')
      .replace(/ *│ */g, '|')
      .replace(/\d+(\.\d+)?(ms|µs|s)\b/g, 'TOOK')
      .replace(new RegExp(` *${HEX_ID}`, 'g'), ' HEX')
      .replace(/^EP, \d+, \d+$/gm, 'EP, N, R')
      .replace(/^\|EP\|\d+\|\d+\|$/gm, '|EP|N|R|');
  }
}

/** Members and endpoints come in the order of ids, or of their answers; a list of members in the order of a map. */
function inOrder(text: string): string {
  return text
    .split('\n')
    .filter((line) => !line.startsWith('{"level"'))
    .map((line) =>
      line.replace(/(ETCD_INITIAL_CLUSTER=")([^"]*)/, (_, name: string, list: string) => {
        const members = list.split(',').map((member) => member.split('=')[0]);
        return name + members.sort().join(',');
      }),
    )
    .sort()
    .join('\n');
}
