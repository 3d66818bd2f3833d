// @module-tag extended
/** Keel's nodes do with each pod what a real kubelet did. kubelet-record.long.test.ts makes the record. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import type { KubeOptions } from '../../../src/kube/app/index.js';
import { NODES } from '../../../src/kube/kit/index.js';
import { testFolder } from '../../deploy/registry.js';
import { freePorts } from '../../support/network/ports.js';
import { until } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { IMAGE } from '../support/hosts/host-cluster.js';
import { KubeWorld } from '../support/kube-world.js';
import type { Case } from '../support/kubelet-judge/cases.js';
import { DATA, LOADED_IMAGES, PUSHED_IMAGES, readCases, WEB_IMAGE } from '../support/kubelet-judge/cases.js';
import type { Outcomes } from '../support/kubelet-judge/play.js';
import { Play, readRecord } from '../support/kubelet-judge/play.js';

type Kind = 'simulated' | 'process';
type Difference = { readonly manual: string; readonly pods: readonly string[] } & Partial<Record<Kind, string>>;

const [WEB_PORT, HOST_PORT, CLOSED_PORT] = (await freePorts(3)) as [number, number, number];
const CASES = readCases({ WEB_PORT, HOST_PORT, CLOSED_PORT });
const RECORD = readRecord();
const DIFFERENCES: Difference[] = parse(readFileSync(new URL('differences.yaml', DATA), 'utf8'));
const PATIENT = { timeout: 240_000, interval: 1000 };
/** The nodes run in the API server's process. On a busy machine, the start of all pods at once would delay its responses for too long. */
const BATCH_PODS = 15;
const LONG = { timeout: 900_000 };

/** Writes the file of `--images`, with the images that the real node had or could pull. */
function imagesFile(): string {
  const server = `require('http').createServer((_, response) => response.end()).listen(${WEB_PORT})`;
  const names = [IMAGE, ...LOADED_IMAGES, ...PUSHED_IMAGES].map((name) => name.replace(/:latest|@.*/, ''));
  const images = {
    ...Object.fromEntries(names.map((name) => [name, {}])),
    [WEB_IMAGE]: { entrypoint: [process.execPath, '-e', server] },
  };
  const file = join(testFolder(), 'images.json');
  writeFileSync(file, JSON.stringify(images));
  return file;
}

function knownOutcomes(kind: Kind): Outcomes {
  return Object.fromEntries(
    DIFFERENCES.flatMap(({ pods, [kind]: outcome }) => (outcome ? pods.map((name) => [name, outcome]) : [])),
  );
}

/** Two nodes share the pods, because one has room for only 110. */
async function compare(kind: Kind, cases: readonly Case[], options: Partial<KubeOptions>): Promise<void> {
  const plane = { ...options, images: imagesFile(), controllers: ['node-ipam-controller'] };
  const world = await KubeWorld.start([], { plane });
  onTestFinished(() => world.stop(), LONG.timeout);
  const nodes = await until(async () => {
    const names = (await world.list(NODES)).filter(({ spec }) => spec.podCIDR).map(({ metadata }) => metadata.name!);
    return names.length === 2 && names;
  });
  const play = new Play(world.context, nodes, cases, BATCH_PODS);
  // All pods must agree at the same time, so one that only passes through its outcome does not count.
  const differing = (expected: Outcomes) =>
    Object.entries(play.outcomes())
      .filter(([name, actual]) => actual !== expected[name])
      .map(([name, actual]) => ({ name, expected: expected[name], actual }));

  await play.begin();
  await expect.poll(() => differing(RECORD.before), PATIENT).toEqual([]);
  await play.goOn();
  await expect.poll(() => differing({ ...RECORD.after, ...knownOutcomes(kind) }), PATIENT).toEqual([]);
}

test('simulated nodes do what the kubelet did', LONG, () => compare('simulated', CASES, { nodes: 2 }));

test('process nodes do what the kubelet did', { ...LONG, ...needsSystem('linux') }, () => {
  // Users and sysctls need a root that may make namespaces.
  const isPrivileged =
    spawnSync('unshare', ['--mount', '--ipc', '--pid', '--fork', '--mount-proc', 'true']).status === 0;
  const cases = CASES.filter((one) => isPrivileged || !JSON.stringify(one).includes('securityContext'));
  // Other tests run on this machine at the same time, and its addresses are everybody's.
  const clusterCidr = `127.${128 + (process.pid % 100)}.${((process.pid >> 7) % 128) * 2}.0/23`;
  return compare('process', cases, { node: 'process', nodeName: 'one,two', clusterCidr });
});

test('the manual names each difference', () => {
  const manual = readFileSync(new URL('../../../docs/kubernetes/differences.md', import.meta.url), 'utf8');
  const text = manual.replace(/\s+/g, ' ');
  expect(DIFFERENCES.filter((difference) => !text.includes(difference.manual))).toEqual([]);
});
