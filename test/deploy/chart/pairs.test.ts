// @module-tag extended
/** Drawn pairs of values on a real kube-apiserver, without nodes. sequences.long.test.ts runs such changes with pods. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import { startTestMember } from '../../../src/testing/index.js';
import { ApiServer } from '../../support/servers/kube-apiserver.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';
import type { Features, Values } from './changes.js';
import { CHANGEABLE, drawChange, drawChoices, merged, PEER_TLS, SEED, SELF_SIGNED, valuesOf } from './changes.js';
import { CHART, helm } from './helm.js';

const [RELEASES, PAIRS] = process.env.KEEL_TEST_ALL === '1' ? [15, 20] : [1, 8];

/** The chart may refuse a change among these choices. */
const REFUSABLE: Features = {
  volumes: [
    {},
    { size: '16Gi' },
    { size: '8192Mi' },
    { storageClass: 'fast' },
    { labels: { a: 'b' } },
    { enabled: false },
  ].map((persistence) => ({ persistence })),
  names: [
    {},
    { selectByComponent: false },
    { nameOverride: 'store' },
    { commonLabels: { 'app.kubernetes.io/name': 'own' } },
  ],
  service: [
    {},
    { type: 'NodePort' },
    { type: 'LoadBalancer', loadBalancerSourceRanges: ['10.0.0.0/8'] },
    { type: 'LoadBalancer', loadBalancerClass: 'lb.test/own' },
    { clusterIP: 'None' },
    { ports: { client: 4001 } },
  ].map((service) => ({ service })),
  ports: [{}, { client: 4001 }, { peer: 7001 }, { metrics: 9090 }].map((containerPorts) => ({ containerPorts })),
  users: [{}, { create: false }, { rootPassword: 'one' }, { rootPassword: 'two' }].map((rbac) => ({ auth: { rbac } })),
};

const FEATURES: Features = {
  ...CHANGEABLE,
  ...REFUSABLE,
  peerTls: [...CHANGEABLE.peerTls!, { auth: { peer: { secureTransport: true } } }],
  budget: [{}, { create: false }, { minAvailable: '51%' }].map((pdb) => ({ pdb })),
  strategy: [{}, { updateStrategy: { type: 'OnDelete' } }],
  probes: [{}, { livenessProbe: { enabled: false }, readinessProbe: { periodSeconds: 5 } }],
  variables: [{}, { extraEnvVars: [{ name: 'ETCD_LOG_LEVEL', value: 'warn' }] }, { logLevel: 'debug' }],
  backup: [{}, { backup: { url: 's3://bucket/keel' } }],
  placement: [{}, { podAntiAffinityPreset: 'hard', serviceAccount: { create: false } }],
  permissions: [{}, { volumePermissions: { enabled: true } }, { podSecurityContext: { enabled: false } }],
};

const GROUPS = {
  statefulsets: 'apis/apps/v1',
  services: 'api/v1',
  configmaps: 'api/v1',
  secrets: 'api/v1',
  serviceaccounts: 'api/v1',
  poddisruptionbudgets: 'apis/policy/v1',
  networkpolicies: 'apis/networking.k8s.io/v1',
};
type Objects = Record<keyof typeof GROUPS, any[]>;

/** Checks that the objects ask for the wanted members, on the same volumes, and that old and new pods can be found. */
function expectApplied(values: Values, before: Objects, after: Objects): void {
  const [old, set] = [before.statefulsets[0], after.statefulsets[0]];
  expect(after.statefulsets.map(({ metadata }) => metadata.uid)).toEqual([old.metadata.uid]);
  expect(set.spec.replicas).toBe(values.replicaCount);
  const { containers, volumes } = set.spec.template.spec;
  expect(containers[0]).toMatchObject({ image: `keel:${values.keelImage.tag}`, resources: values.resources });

  const url = containers[0].env.find(({ name }: any) => name === 'ETCD_INITIAL_ADVERTISE_PEER_URLS').value;
  expect(url.startsWith('https:')).toBe(values.auth.peer.secureTransport);
  const pods = Array.from({ length: values.replicaCount }, (_, n) => `${set.metadata.name}-${n}`);
  const list = after.configmaps.find(({ data }) => data?.members).data.members;
  expect(list.match(/^\S+=\S+$/gm)).toEqual(pods.map((pod) => `${pod}=${url.replace('$(MY_POD_NAME)', pod)}`));

  const addresses = ({ services }: Objects) => services.map(({ spec }) => spec.clusterIP);
  expect(addresses(after)).toEqual(addresses(before));
  for (const service of after.services)
    for (const { spec } of [old, set]) expect(spec.template.metadata.labels).toMatchObject(service.spec.selector);

  const present = [...after.configmaps, ...after.secrets].map(({ metadata }) => metadata.name);
  const mounted = volumes.flatMap(({ configMap, secret }: any) => configMap?.name ?? secret?.secretName ?? []);
  expect([...present, 'keel-tls', 'keel-jwt']).toEqual(expect.arrayContaining(mounted));
}

describe('changes of the chart on kube-apiserver', {
  ...needsSystem('posix'),
  ...needs('helm', 'kube-apiserver'),
  timeout: 600_000,
}, () => {
  let store: Awaited<ReturnType<typeof startTestMember>>;
  let server: ApiServer;

  beforeAll(async () => {
    store = await startTestMember();
    server = await ApiServer.start(store.endpoints.map((url) => url.replace('http://', '')));
  }, 300_000);

  afterAll(async () => {
    server?.stop();
    await store?.stop();
  });

  const inNamespace = (namespace: string, args: string[], values?: Values) =>
    helm([...args, `--namespace=${namespace}`, '--history-max=3'], values, server.kubeconfig());
  const upgrade = (namespace: string, values: Values, chart = CHART, ...flags: string[]) =>
    inNamespace(namespace, ['upgrade', '--install', '--create-namespace', 'app', chart, ...flags], values);

  async function objectsIn(namespace: string): Promise<Objects> {
    const lists = Object.entries(GROUPS).map(async ([plural, group]) => {
      const { body } = await server.call(
        'GET',
        `/${group}/namespaces/${namespace}/${plural}?labelSelector=owner!=helm`,
      );
      return [plural, body.items];
    });
    return Object.fromEntries(await Promise.all(lists));
  }

  test.for([...Array(RELEASES).keys()])(
    `release %i of seed ${SEED} takes each change whole, or refuses it untouched`,
    async (n) => {
      const rng = new Rng(SEED).split(`release ${n}`);
      const namespace = `drawn-${n}`;
      let choices = drawChoices(rng, FEATURES);
      // Helm 3 patches on the client's side, and a release keeps the way of its installation.
      await upgrade(namespace, valuesOf(FEATURES, choices), CHART, `--server-side=${n % 2 === 0}`);
      for (let left = PAIRS; left > 0; left--) {
        const next = drawChange(rng, FEATURES, choices);
        const [from, to] = [valuesOf(FEATURES, choices), valuesOf(FEATURES, next)];
        const pair = `from ${JSON.stringify(from)} to ${JSON.stringify(to)}`;
        const before = await objectsIn(namespace);
        const error = await upgrade(namespace, to).then(() => '', String);
        const after = await objectsIn(namespace);
        if (error !== '') {
          expect(error, pair).toContain('execution error at');
          expect(after, pair).toEqual(before);
          const isRefusable = Object.keys(REFUSABLE).some((name) => next[name] !== choices[name]);
          // Without volumes, a shrink to one member loses all data if that member's pod is replaced too.
          const mayLoseData = to.persistence.enabled === false && from.replicaCount > 1 && to.replicaCount === 1;
          // Old and new pods may be unable to trust each other in a move to or from the generated certificate.
          const isMove = [from, to].every(({ auth }) => auth.peer.secureTransport) && next.peerTls !== choices.peerTls;
          expect(isRefusable || mayLoseData || isMove, `${error} ${pair}`).toBe(true);
          continue;
        }
        expectApplied(to, before, after);
        if (rng.chance(3, 4)) {
          choices = next;
          continue;
        }
        await expect(inNamespace(namespace, ['rollback', 'app']), pair).resolves.toContain('success');
        const restored = await objectsIn(namespace);
        expectApplied(from, after, restored);
        expect(restored.statefulsets[0].spec, pair).toEqual(before.statefulsets[0].spec);
      }
    },
  );

  test('refuses the updates in which old and new pods could not work together, and names a way that it accepts', async () => {
    const base = { replicaCount: 3, auth: { token: { type: 'simple' } } };
    const change = (values: Values) => upgrade('refused', merged(base, values));
    const auto = { peer: { secureTransport: true, useAutoTLS: true } };
    await change({ auth: auto, extraEnvVars: [SELF_SIGNED] });
    await expect(change({ replicaCount: 5, containerPorts: { peer: 7001 } })).rejects.toThrow('Set replicaCount=3');
    await expect(change({ auth: { peer: PEER_TLS } })).rejects.toThrow('replicaCount=0 first');
    await change({ replicaCount: 0, auth: auto });
    await change({ auth: { peer: PEER_TLS } });
  });
});
