/**
 * A real kubelet with containerd still does what test/testdata/kubelet/outcomes.yaml says; with KEEL_TEST_REWRITE=1 this
 * test writes that file. node/like-a-kubelet.test.ts compares Keel's nodes with it.
 */
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { memoryLogger } from '../../src/base/util/interfaces/log.js';
import { controllerContext, HttpApiClient } from '../../src/kube/kit/index.js';
import { findProgram, missingProgram } from '../support/programs/binaries.js';
import { untilPasses } from '../support/time/until.js';
import { skipFor } from '../support/vitest/tiers.js';
import type { Host } from './support/hosts/host.js';
import { clusterProblem, HostCluster, IMAGE, joinAs, PATIENT, program } from './support/hosts/host-cluster.js';
import { buildImage, withBusybox } from './support/hosts/images.js';
import { LOADED_IMAGES, ONLY_FILE, PUSHED_IMAGES, readCases, WEB_IMAGE } from './support/kubelet-judge/cases.js';
import type { Outcomes } from './support/kubelet-judge/play.js';
import { Play, RECORD, readRecord } from './support/kubelet-judge/play.js';

const PORTS = { WEB_PORT: 8080, HOST_PORT: 8081, CLOSED_PORT: 8082 };
/** Longer than the first back-off of a container, and than the kubelet's pause after a failed start. */
const QUIET_MS = 30_000;
/** With all pods at once, the kubelet's queue of events overflows. */
const BATCH_SIZE = 40;

/** Room for all pods and their events. Nothing here changes how a pod is judged. */
const KUBELET_CONFIG = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
maxPods: 250
eventRecordQPS: 1000
eventBurst: 1000
syncFrequency: 15s
configMapAndSecretChangeDetectionStrategy: Get
`;
const TO_PUSH = 'images.test/to-push:1';
const REGISTRY_CONFIG = '{ version: 0.1, storage: { inmemory: {} }, http: { addr: "127.0.0.1:5000" } }';

async function startNode(cluster: HostCluster, host: Host): Promise<void> {
  const image = (tag: string, ...Cmd: string[]): string =>
    buildImage(cluster.dir, withBusybox(program('busybox'), { tags: [tag], programs: {}, config: { Cmd } }));
  // The pushed image needs an id of its own: once the kubelet has pulled an id, it asks a registry for its other names too.
  await cluster.installRuntime([image(WEB_IMAGE, 'httpd', '-f', '-p', `${PORTS.WEB_PORT}`), image(TO_PUSH, 'sh')]);
  await host.sh(
    `echo '${KUBELET_CONFIG}' > /etc/kubelet.d/z-judge.conf; echo '${REGISTRY_CONFIG}' > /etc/registry.yaml`,
  );
  host.start('registry', `${findProgram('docker-registry')} serve /etc/registry.yaml`);
  await host.sh(`ctr -n k8s.io images tag ${IMAGE} ${LOADED_IMAGES.join(' ')}`);
  for (const name of PUSHED_IMAGES)
    await untilPasses(() => host.sh(`ctr -n k8s.io images push --plain-http ${name} ${TO_PUSH}`), PATIENT);
  await joinAs(host, await cluster.joinCommand());
  await untilPasses(() => cluster.kubectl(`wait --for condition=Ready node/${host.name}`), PATIENT);
}

/** The API server is in the network of its host, and a Unix socket leads there. */
async function clientOf({ control, dir }: HostCluster): Promise<HttpApiClient> {
  control.start('proxy', `kubectl proxy --unix-socket ${dir}/api.sock`);
  await control.sh(`until [ -S ${dir}/api.sock ]; do sleep 0.2; done`);
  return new HttpApiClient({ server: 'http://localhost', connect: () => connect(`${dir}/api.sock`) });
}

async function settled(play: Play): Promise<Outcomes> {
  let last: Outcomes = {};
  for (let since = Date.now(); Date.now() - since < QUIET_MS; await sleep(3000)) {
    const outcomes = play.outcomes();
    if (!isDeepStrictEqual(outcomes, last)) since = Date.now();
    last = outcomes;
  }
  return last;
}

function sortedByName(outcomes: Outcomes): Outcomes {
  return Object.fromEntries(Object.entries(outcomes).sort(([a], [b]) => (a < b ? -1 : 1)));
}

const OPTIONS = { ...skipFor(clusterProblem() ?? missingProgram('docker-registry')), timeout: 1_200_000 };

test('a real kubelet does with each pod what the record says', OPTIONS, async () => {
  const cluster = await HostCluster.boot(['real']);
  onTestFinished(() => cluster.stop());
  // That controller would delete pods before the kubelet has judged them.
  await cluster.startKeel(`--controllers '*,-taint-eviction-controller'`);
  await startNode(cluster, cluster.nodes[0] as Host);
  const client = await clientOf(cluster);
  onTestFinished(() => client.close());
  const context = controllerContext({ client, log: memoryLogger([]) });
  onTestFinished(() => context.informers.stop());

  const kept = ONLY_FILE ? readRecord() : undefined;
  const play = new Play(context, ['real'], readCases(PORTS), BATCH_SIZE);
  await play.begin();
  const before = sortedByName({ ...kept?.before, ...(await settled(play)) });
  await play.goOn();
  const after = sortedByName({ ...kept?.after, ...(await settled(play)) });

  if (process.env.KEEL_TEST_REWRITE === '1') {
    const version = await cluster.kubectl('get node real -o jsonpath={.status.nodeInfo.kubeletVersion}');
    const head = `# What the kubelet ${version} did. test/kube/kubelet-record.long.test.ts writes this file.\n`;
    writeFileSync(RECORD, head + stringify({ before, after }, { lineWidth: 0 }));
  }
  expect({ before, after }).toEqual(readRecord());
});
