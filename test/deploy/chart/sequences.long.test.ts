/**
 * Drawn upgrades and rollbacks on real kubelets, behind a DNS cache and while a client writes. The tests mostly wait, so they run side by
 * side.
 */
import type { TestContext } from 'vitest';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import { clusterProblem, HostCluster } from '../../kube/support/hosts/host-cluster.js';
import { missingProgram, REPO_ROOT } from '../../support/programs/binaries.js';
import { untilPasses } from '../../support/time/until.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { addVolumes, startKubelets } from '../kubelets.js';
import type { Choices, Values } from './changes.js';
import {
  CHANGEABLE,
  drawChange,
  drawChoices,
  merged,
  PEER_TLS,
  releasedChart,
  releasedTree,
  SEED,
  valuesOf,
} from './changes.js';
import { CHART } from './helm.js';
import { PASSWORD, Release, SLOWLY } from './release.js';
import { imageOfTree } from './tree-image.js';

const problem = clusterProblem() ?? (['helm', 'etcd-3.7', 'keel-previous'] as const).map(missingProgram).find(Boolean);

/** An upgrade to these values, or a rollback to the revision with this number. */
type Step = Values | number;

/** Some 25 members share the machine, so they get settings that cost little processor time. */
const COMMON = {
  auth: { rbac: { rootPassword: PASSWORD } },
  readinessProbe: { periodSeconds: 5 },
  extraEnvVars: [
    { name: 'ETCD_HEARTBEAT_INTERVAL', value: '500' },
    { name: 'ETCD_ELECTION_TIMEOUT', value: '2500' },
    { name: 'ETCD_BCRYPT_COST', value: '4' },
  ],
};

const valuesWith = (choices: Choices, more: Values = {}): Values =>
  merged(valuesOf(CHANGEABLE, choices), { ...COMMON, ...more });

const shapeOf = ({ replicaCount, auth }: Values): string =>
  `${replicaCount} ${auth.peer.secureTransport === false ? 'without' : 'with'} peer TLS`;

/** Draws an installation, two upgrades and a rollback, which comes between the upgrades or after them. */
function drawSequence(rng: Rng): [Values, ...Step[]] {
  const first = drawChoices(rng, CHANGEABLE);
  const second = drawChange(rng, CHANGEABLE, first);
  const after = (choices: Choices): Values => valuesWith(drawChange(rng, CHANGEABLE, choices));
  const rest = rng.chance(1, 2) ? [1, after(first)] : [after(second), rng.pick([1, 2])];
  return [valuesWith(first), valuesWith(second), ...rest];
}

async function expectWantedMembers(release: Release): Promise<void> {
  const { replicaCount, keelImage, auth } = release.values;
  const images = (await release.pods()).map(({ spec }) => spec.containers[0].image);
  expect(images).toEqual(Array(replicaCount).fill(`keel:${keelImage.tag}`));
  await expectPeerUrls(release, auth.peer.secureTransport === false ? 'http' : 'https');
}

async function expectPeerUrls(release: Release, scheme: string): Promise<void> {
  const schemes = async () => (await release.etcdctl(0, 'member list')).match(/https?(?=:\S+:2380)/g);
  const wanted = Array(release.values.replicaCount).fill(scheme);
  await untilPasses(async () => expect(await schemes()).toEqual(wanted), SLOWLY);
}

vi.setConfig({ maxConcurrency: 8 });

describe('changes of the chart on real kubelets', { ...skipFor(problem), concurrent: true, timeout: 2_400_000 }, () => {
  let cluster: HostCluster;

  beforeAll(async () => {
    cluster = await HostCluster.boot(['one', 'two', 'three']);
    const keelImage = imageOfTree(cluster.dir, REPO_ROOT, ['local', 'local-next']);
    const released = imageOfTree(cluster.dir, releasedTree(), ['released']);
    await startKubelets(cluster, [released], { keelImage, cachesDns: true });
    for (const host of cluster.nodes) await addVolumes(cluster, host, 20);
  }, 1_200_000);

  afterAll(() => cluster?.stop(), 600_000);

  async function run(name: string, context: TestContext, [first, ...steps]: [Values, ...Step[]], firstChart = CHART) {
    const release = await Release.create(cluster, name, context);
    await release.secure();
    await release.sh('openssl genrsa -out jwt-token.pem 2048');
    await release.kubectl('create secret generic keel-jwt --from-file jwt-token.pem');
    release.values = first;
    await release.upgrade({}, firstChart);
    await release.settled();
    await release.writer.start('http://app-etcd:2379,https://app-etcd:2379', PASSWORD, 700);
    const revisions = [first];
    for (const step of steps) {
      const isRollback = typeof step === 'number';
      const values = isRollback ? revisions[step - 1]! : step;
      const title = `${isRollback ? 'rollback' : 'upgrade'} from ${shapeOf(release.values)} to ${shapeOf(values)}`;
      revisions.push(values);
      release.values = values;
      await release.underLoad(title, () => (isRollback ? release.helm(`rollback app ${step}`) : release.upgrade({})));
      await expectWantedMembers(release);
    }
  }

  test.for([1, 2, 3, 4, 5, 6])(
    `sequence %i of seed ${SEED} loses no write, and reaches the wanted members`,
    (n, context) => run(`drawn-${n}`, context, drawSequence(new Rng(SEED).split(`sequence ${n}`))),
  );

  test("one member gets the manual's values for production, is rolled back, and gets them again", (context) => {
    const production = { replicaCount: 3, podAntiAffinityPreset: 'hard' };
    return run('manual', context, [
      merged(valuesWith({}), { auth: { peer: { secureTransport: '' } } }),
      valuesWith({ peerTls: 1, clientTls: 1, policy: 1 }, production),
      1,
      2,
    ]);
  });

  test("is installed, scaled, upgraded, rolled back, moved to the operator's certificates and installed again", async (context) => {
    async function start(namespace: string, values: Values, chart = CHART): Promise<Release> {
      const release = await Release.create(cluster, namespace, context);
      await release.secure();
      await release.upgrade({ ...COMMON, ...values }, chart);
      await release.startWriter();
      return release;
    }
    async function fromNothing(): Promise<void> {
      const release = await start('new', { replicaCount: 1 });
      expect(await release.helm('test app --logs')).toMatch(/^written$/m);
      await release.underLoad('1 to 3', () => release.upgrade({ replicaCount: 3 }));
      await expectPeerUrls(release, 'https');
      await release.reinstall();
      await release.underLoad("to the operator's certificates", () =>
        release.upgrade({ auth: { ...COMMON.auth, peer: PEER_TLS } }),
      );
      await release.underLoad('without the generated CA', () => release.upgrade({}));
      expect(JSON.stringify(await release.pods())).not.toMatch(/generated-peer-tls|peer-trust/);
    }
    async function fromLastRelease(): Promise<void> {
      const release = await start('old', { replicaCount: 3, keelImage: { tag: 'released' } }, releasedChart());
      const policies = () => release.kubectl('get networkpolicies -o jsonpath={..metadata.name}');
      await release.underLoad('upgrade', () => release.upgrade({ keelImage: { tag: 'local' } }));
      await expectPeerUrls(release, 'http');
      expect(await policies()).toBe('app-etcd-peer-port');
      await release.underLoad('rollback', () => release.helm('rollback app'));
      expect((await release.pods()).map(({ spec }) => spec.containers[0].image)).toEqual(
        Array(3).fill('keel:released'),
      );
      await release.reinstall();
      await expectPeerUrls(release, 'http');
      expect(await policies()).toBe('app-etcd-peer-port');
    }
    // An upgraded release has no generated certificates to move from, so two releases run side by side.
    await Promise.all([fromNothing(), fromLastRelease()]);
  });

  test('the last release is upgraded with its values for TLS, and goes back', (context) => {
    const withTag = (tag: string) => valuesWith({ peerTls: 1, clientTls: 1 }, { replicaCount: 3, keelImage: { tag } });
    return run('released', context, [withTag('released'), withTag('local'), 1], releasedChart());
  });
});
