// @module-tag extended
/** The chart on a real kube-apiserver, without nodes. kubelets.long.test.ts runs its pods. */
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestMember } from '../../../src/testing/index.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { PREVIOUS_VERSION } from '../../support/releases/versions.js';
import { ApiServer } from '../../support/servers/kube-apiserver.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';
import { releasedChart, SELF_SIGNED } from './changes.js';
import { operatorCrds } from './crds.js';
import { CHART, ETCD_CHART, helm, objectsIn, parentChart, kubectl as runKubectl, temporaryFolder } from './helm.js';

const POLICIES = '/apis/networking.k8s.io/v1/namespaces/default/networkpolicies';

const on = { enabled: true };
const tls = (values: object) => ({
  client: { secureTransport: true, ...values },
  peer: { secureTransport: true, ...values },
});
const backup = { url: 's3://bucket/keel', encryptTo: `age1${'q'.repeat(58)}`, s3: { existingSecret: 's3' } };

/** Each row has the choices for one feature. render.test.ts shows that the number of replicas changes nothing else. */
const MAIN_VALUES: Record<string, any>[][] = [
  [{ replicaCount: 3 }],
  [{ create: false }, { rootPassword: 'secret' }, { existingSecret: 'root' }].map((rbac) => ({ auth: { rbac } })),
  [
    {},
    { auth: tls({ existingSecret: 'tls', enableAuthentication: true }) },
    { auth: tls({}), certManager: { ...on, issuerRef: { name: 'ca' } } },
  ],
  [{}, { backup }, { backup, restore: { ...on, time: '2026-01-01T10:00:00Z', identitySecret: 'key' } }],
  [{}, { metrics: { serviceMonitor: on, prometheusRule: on, dashboard: on } }],
  [{ networkPolicy: { enabled: false } }, { networkPolicy: on }],
];

const helper = {
  image: 'helper',
  securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
};
const OTHER_VALUES = [
  {
    replicaCount: 0,
    persistence: { enabled: false },
    auth: tls({ useAutoTLS: true }),
    extraEnvVars: [SELF_SIGNED],
    serviceAccount: { create: false },
    networkPolicy: on,
  },
  {
    keelImage: { repository: 'images.test:5000/keel', tag: 20260101, pullSecrets: ['one'] },
    global: { imagePullSecrets: [{ name: 'two' }] },
    auth: { token: { privateKey: { existingSecret: 'jwt' } } },
    commonLabels: { team: 7 },
    commonAnnotations: { note: 'a: b' },
    podAnnotations: { release: '{{ .Release.Name }}' },
    podAntiAffinityPreset: 'hard',
    persistence: {
      storageClass: '-',
      labels: { a: 'b' },
      annotations: { c: 'd' },
      selector: { matchLabels: { e: 'f' } },
    },
    service: { type: 'LoadBalancer', nodePorts: { client: 30001 }, loadBalancerSourceRanges: ['10.0.0.0/8'] },
    pdb: { minAvailable: '51%' },
    networkPolicy: {
      ...on,
      allowExternal: false,
      allowExternalEgress: false,
      ingressNSMatchLabels: { a: 'b' },
      extraIngress: [{}],
      extraEgress: [{}],
    },
    extraEnvVarsCM: 'variables',
    extraEnvVarsSecret: 'variables',
    extraVolumes: [{ name: 'more', emptyDir: {} }],
    extraVolumeMounts: [{ name: 'more', mountPath: '/more' }],
    initContainers: [{ name: 'before', ...helper }],
    sidecars: [{ name: 'beside', ...helper }],
    extraDeploy: [{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'more' } }],
  },
];

/** Makes a pod as the StatefulSet's controller does. Pod Security refuses only pods, and not their templates. */
function podOf({ spec: { template, volumeClaimTemplates } }: any): object {
  const claims = volumeClaimTemplates ? [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] : [];
  const spec = { ...template.spec, volumes: [...template.spec.volumes, ...claims] };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { ...template.metadata, name: 'member' }, spec };
}

describe('the Helm chart on kube-apiserver', {
  ...needsSystem('posix'),
  ...needs('helm', 'kubectl', 'kube-apiserver', 'kubernetes-models'),
  timeout: 300_000,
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

  const kubectl = (args: readonly string[], input?: string) => runKubectl(args, server.kubeconfig(), input);
  const upgrade = (release: string, chart: string, values: object, ...args: string[]) =>
    helm(['upgrade', '--install', release, chart, ...args], values, server.kubeconfig());
  const secret = async (name: string) =>
    (await server.call('GET', `/api/v1/namespaces/default/secrets/${name}`)).body.data;
  const statefulSet = async (name: string) =>
    (await server.call('GET', `/apis/apps/v1/namespaces/default/statefulsets/${name}`)).body;
  const hasPolicy = async (name: string) => (await server.call('GET', `${POLICIES}/${name}`)).status === 200;

  test('passes a dry run with each combination of its main values, under the restricted Pod Security Standard', async () => {
    for (const crd of operatorCrds()) await kubectl(['create', '--filename=-'], JSON.stringify(crd));
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await server.call('POST', '/api/v1/namespaces', { metadata: { name: 'store', labels } });
    const combinations = MAIN_VALUES.reduce((all, choices) =>
      all.flatMap((values) =>
        choices.map((choice) => ({ ...values, ...choice, auth: { ...values.auth, ...choice.auth } })),
      ),
    );
    // One run of Helm renders them all as subcharts. They get the same name, so that most objects are equal, and are sent once.
    const subcharts = Object.fromEntries(
      [...combinations, ...OTHER_VALUES].map((values, n) => [`keel${n}`, { ...values, nameOverride: 'etcd' }]),
    );
    const chart = await parentChart(Object.keys(subcharts));
    const objects = objectsIn(await helm(['template', 'app', chart, '--namespace=store'], subcharts));
    const pods = objects.filter(({ kind }) => kind === 'StatefulSet').map(podOf);
    expect(pods.length).toBeGreaterThan(25);
    expect(objects.map(({ kind }) => kind)).toEqual(
      expect.arrayContaining(['Certificate', 'ServiceMonitor', 'PrometheusRule', 'NetworkPolicy']),
    );
    await kubectl(['wait', '--for=condition=Established', 'crd', '--all']);
    for (const object of [...objects, ...pods]) {
      const { status, body } = await server.dryRun('store', object);
      expect(status, body.message).toBe(201);
    }
  });

  test('keeps its random password and its pods through an upgrade, and the password through a reinstall', async () => {
    const state = async () => [
      await secret('kept-etcd'),
      await secret('kept-etcd-jwt-token'),
      (await statefulSet('kept-etcd')).spec.template,
    ];
    await upgrade('kept', CHART, {});
    const before = await state();
    expect(before).not.toContain(undefined);
    await upgrade('kept', CHART, { replicaCount: 3 });
    expect(await state()).toEqual(before);
    await helm(['uninstall', 'kept'], undefined, server.kubeconfig());
    await upgrade('kept', CHART, { auth: { token: { type: 'simple' } } });
    expect(await secret('kept-etcd')).toEqual(before[0]);
  });

  test('cannot overwrite its random password when the output of helm template is applied again', async () => {
    const apply = async (values: object) =>
      kubectl(
        ['apply', '--filename=-'],
        await helm(['template', 'applied', CHART, '--skip-tests'], { ...values, networkPolicy: { enabled: false } }),
      );
    await apply({});
    const before = await secret('applied-etcd');
    await expect(apply({})).rejects.toThrow('immutable');
    await apply({ auth: { rbac: { existingSecret: 'applied-etcd' } } });
    expect(await secret('applied-etcd')).toEqual(before);
  });

  test("takes over a release like those of Bitnami's chart 12, with its StatefulSet, Secrets and NetworkPolicy", async () => {
    const values = {
      password: 'old',
      jwtKey: 'key',
      selectByComponent: true,
      removeMemberOnContainerTermination: false,
      hasPolicy: true,
    };
    await upgrade('twelve', ETCD_CHART, values);
    // Beside this policy, the other releases in the namespace would have to choose theirs.
    onTestFinished(async () => void (await server.call('DELETE', `${POLICIES}/twelve-etcd`)));
    const { uid } = (await statefulSet('twelve-etcd')).metadata;
    await upgrade('twelve', CHART, { replicaCount: 3 });
    const { metadata, spec } = await statefulSet('twelve-etcd');
    expect([metadata.uid, spec.template.spec.containers[0].image]).toEqual([uid, expect.stringMatching(/^keel:/)]);
    expect(await secret('twelve-etcd')).toEqual({ 'etcd-root-password': btoa('old') });
    expect(await secret('twelve-etcd-jwt-token')).toEqual({ 'jwt-token.pem': btoa('key') });
    expect(await hasPolicy('twelve-etcd')).toBe(true);
  });

  const simple = { auth: { token: { type: 'simple' } } };
  const podSpec = async (name: string) => (await statefulSet(name)).spec.template.spec;
  const service = async (name: string) =>
    (await server.call('GET', `/api/v1/namespaces/default/services/${name}`)).body.spec;

  test('refuses each change of an immutable field before it applies anything, and takes a new size as the manual says', async () => {
    const addresses = { loadBalancerIP: '192.0.2.10', externalIPs: ['192.0.2.11'], loadBalancerClass: 'a.test/b' };
    const values = { ...simple, persistence: { size: '1.5Gi' }, service: { type: 'LoadBalancer', ...addresses } };
    await upgrade('fixed', CHART, values);
    expect(await service('fixed-etcd')).toMatchObject(addresses);
    for (const change of [
      'persistence.enabled=false',
      'persistence.size=2Gi',
      'persistence.storageClass=-',
      'persistence.accessModes={ReadWriteOncePod}',
      'persistence.labels.a=b',
      'persistence.annotations.a=b',
      'persistence.selector.matchLabels.a=b',
      'service.loadBalancerClass=',
      'service.clusterIP=None,service.type=ClusterIP',
      'extraEnvVars[0].name=ETCD_DATA_DIR,extraEnvVars[0].value=/bitnami/etcd/other',
      'nameOverride=other',
      'namespaceOverride=kube-public',
    ]) {
      const [value] = /^\w+(\.\w+)?/.exec(change)!;
      await expect(upgrade('fixed', CHART, values, `--set=${change}`)).rejects.toThrow(
        new RegExp(`execution error.*${value}`),
      );
    }
    await upgrade(
      'fixed',
      CHART,
      values,
      '--set=nameOverride=other,fullnameOverride=fixed-etcd,updateStrategy.type=OnDelete',
    );
    expect((await service('fixed-etcd')).selector['app.kubernetes.io/name']).toBe('etcd');

    await server.call('DELETE', '/apis/apps/v1/namespaces/default/statefulsets/fixed-etcd');
    const { manifest } = JSON.parse(
      await upgrade('fixed', CHART, values, '--set=persistence.size=2Gi', '--output=json'),
    );
    const rendered = objectsIn(manifest).find(({ kind }) => kind === 'StatefulSet');
    expect((await statefulSet('fixed-etcd')).spec.volumeClaimTemplates).toEqual(rendered.spec.volumeClaimTemplates);
  });

  test('names changes of authentication in its notes, and its test fails while the cluster differs', async () => {
    const withRbac = (rbac: object) => upgrade('auth', CHART, { auth: { ...simple.auth, rbac } });
    const member = await startTestMember();
    onTestFinished(() => member.stop());
    const shell = (script: string, env = {}) =>
      promisify(execFile)('/bin/sh', ['-ec', `etcdctl() { "$NODE" "$CTL" "$@"; }\n${script}`], {
        env: {
          ...env,
          NODE: process.execPath,
          CTL: join(REPO_ROOT, 'dist/cli/keelctl.js'),
          ETCDCTL_ENDPOINTS: member.endpoints[0],
          ETCDCTL_DIAL_TIMEOUT: '30s',
          ETCDCTL_COMMAND_TIMEOUT: '30s',
        },
      });
    const helmTest = async (ETCDCTL_USER = '') => {
      const hooks = objectsIn(await helm(['get', 'hooks', 'auth'], undefined, server.kubeconfig()));
      const pod = hooks.find(({ kind }) => kind === 'Pod');
      return shell(pod.spec.containers[0].command.at(-1), { ETCDCTL_USER }).then(
        () => 'passed',
        ({ stdout }) => stdout,
      );
    };
    await withRbac({ create: false });
    expect(await withRbac({ rootPassword: 'one' })).toContain('does not turn authentication on');
    expect(await helmTest('root:one')).toContain('but off in the cluster');
    await shell('etcdctl user add root:one; etcdctl auth enable');
    expect(await withRbac({ rootPassword: 'one' })).not.toContain('This upgrade does not');
    expect(await helmTest('root:one')).toBe('passed');
    expect(await withRbac({ rootPassword: 'two' })).toContain("does not change root's password");
    expect(await helmTest('root:two')).toContain('differs from that in the cluster');
    expect(await withRbac({ create: false })).toContain('does not turn authentication off');
    expect(await helmTest()).toContain('but on in the cluster');
  });

  test("keeps the user and the chown of a release, and names the user's variables that it does not use", async () => {
    await kubectl([
      'create',
      'configmap',
      'own',
      '--from-literal=ETCD_DATA_DIR=/a',
      '--from-literal=ETCD_LOG_LEVEL=warn',
    ]);
    const values = { ...simple, volumePermissions: on, extraEnvVarsCM: 'own' };
    expect((await upgrade('user', CHART, values)).match(/ETCD_\w+/g)).toEqual(['ETCD_DATA_DIR']);
    await upgrade('user', CHART, { ...values, podSecurityContext: { enabled: false } });
    expect(await podSpec('user-etcd')).toMatchObject({
      initContainers: [{ command: ['chown', '-hR', '1001', '/bitnami/etcd'] }],
      containers: [{ securityContext: { runAsUser: 1001 } }],
    });
  });

  test(
    'upgrades the last release with its values, needs no root for it, and goes back',
    needs('keel-previous'),
    async () => {
      const values = { ...simple, service: { type: 'NodePort' }, commonLabels: { 'app.kubernetes.io/name': 'shop' } };
      await upgrade('last', releasedChart(), values);
      const before = await podSpec('last-etcd');
      for (const flag of ['--reuse-values', '--reset-values']) {
        const notes = await upgrade('last', CHART, { ...values, volumePermissions: on }, flag);
        for (const name of ['volumePermissions.force', 'app.kubernetes.io/name']) expect(notes).toContain(name);
        expect((await podSpec('last-etcd')).initContainers).toBeUndefined();
        await helm(['rollback', 'last'], undefined, server.kubeconfig());
        expect(await podSpec('last-etcd')).toEqual(before);
      }
    },
  );

  test(
    'refuses to upgrade the running pods of an older chart, and takes both ways that it names',
    needs('keel-previous'),
    async () => {
      const older = join(temporaryFolder(), 'keel-0.9.0.tgz');
      await helm(['package', releasedChart(), '--version=0.9.0', `--destination=${dirname(older)}`]);
      const values = { ...simple, replicaCount: 3 };
      for (const [release, chart, replicaCount] of [
        ['through', releasedChart(), 3],
        ['stopped', CHART, 0],
      ] as const) {
        await upgrade(release, older, values);
        await expect(upgrade(release, CHART, values)).rejects.toThrow(
          `Upgrade with the chart and the image of ${PREVIOUS_VERSION} first. Or upgrade with replicaCount=0`,
        );
        await upgrade(release, chart, { ...values, replicaCount });
        await upgrade(release, CHART, values);
      }
    },
  );

  test('shrinks a release without persistence to one member only if that pod stays', async () => {
    const values = { ...simple, persistence: { enabled: false } };
    await upgrade('volatile', CHART, { ...values, replicaCount: 3 });
    const replaced = { ...values, replicaCount: 1, podLabels: { new: 'label' } };
    await expect(upgrade('volatile', CHART, replaced)).rejects.toThrow('would lose all data. Set replicaCount=3');
    await upgrade('volatile', CHART, { ...values, replicaCount: 1 });
  });

  test("names each step that a release like those of Bitnami's chart 8 needs first", async () => {
    const old = { password: 'old', jwtKey: 'key' };
    const values = { replicaCount: 3, selectByComponent: false };
    // Helm 3, which has installed most of these releases, patches on the client's side.
    await upgrade('eight', ETCD_CHART, old, '--server-side=false');
    await expect(upgrade('eight', CHART, { replicaCount: 3 })).rejects.toThrow('Set selectByComponent=false');
    await expect(upgrade('eight', CHART, values)).rejects.toThrow('removeMemberOnContainerTermination=false');
    await upgrade('eight', ETCD_CHART, { ...old, removeMemberOnContainerTermination: false });
    await expect(upgrade('eight', CHART, { ...values, replicaCount: 1 })).rejects.toThrow('Set replicaCount=3');
    await expect(upgrade('eight', CHART, values, '--reuse-values')).rejects.toThrow('--reset-then-reuse-values');
    await upgrade('eight', CHART, values);
    expect(await hasPolicy('eight-etcd')).toBe(false);
  });
});
