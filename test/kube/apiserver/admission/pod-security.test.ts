import { beforeEach, describe, expect, it, test } from 'vitest';
import type { PodSpec } from '../../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { podSecurity } from '../../../../src/kube/apiserver/admission/pod-security/index.js';
import { violationsOf } from '../../../../src/kube/apiserver/admission/pod-security/standards.js';
import { runtimeClass } from '../../../../src/kube/apiserver/admission/runtime-class.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';

const container = (name: string, securityContext?: object, more: object = {}) => ({
  name,
  image: 'i',
  ...(securityContext === undefined ? {} : { securityContext }),
  ...more,
});
const STRICT = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
const SAFE = { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } };
const told = (level: 'baseline' | 'restricted', spec: object) =>
  violationsOf(level, spec as PodSpec).map(({ title, detail }) => `${title} (${detail})`);

describe('Pod Security Standards', () => {
  test.each<[object, string[]]>([
    [{ containers: [container('a')] }, []],
    [
      { containers: [container('a')], hostNetwork: true, hostIPC: true },
      ['host namespaces (hostNetwork=true, hostIPC=true)'],
    ],
    [
      {
        containers: [
          container('a', { privileged: true }, { ports: [{ containerPort: 80, hostPort: 80 }] }),
          container('b', { capabilities: { add: ['SYS_ADMIN', 'CHOWN'] } }),
        ],
        volumes: [{ name: 'v', hostPath: { path: '/' } }],
      },
      [
        'non-default capabilities (container "b" must not include "SYS_ADMIN" in securityContext.capabilities.add)',
        'hostPath volumes (volume "v")',
        'hostPort (container "a" uses hostPort 80)',
        'privileged (container "a" must not set securityContext.privileged=true)',
      ],
    ],
    [
      {
        containers: [container('a', { seccompProfile: { type: 'Unconfined' }, seLinuxOptions: { type: 'spc_t' } })],
        securityContext: { sysctls: [{ name: 'net.core.somaxconn' }, { name: 'net.ipv4.tcp_syncookies' }] },
      },
      [
        'seLinuxOptions (container "a" sets forbidden securityContext.seLinuxOptions: type "spc_t")',
        'seccompProfile (container "a" must not set securityContext.seccompProfile.type to "Unconfined")',
        'forbidden sysctls (net.core.somaxconn)',
      ],
    ],
    [
      { containers: [container('a')], securityContext: { appArmorProfile: { type: 'Unconfined' } } },
      ['forbidden AppArmor profile (pod must not set AppArmor profile type to "Unconfined")'],
    ],
  ])('baseline: %j', (spec, violations) => expect(told('baseline', spec)).toEqual(violations));

  test('the deprecated AppArmor annotation counts like the field', () => {
    const key = (name: string) => `container.apparmor.security.beta.kubernetes.io/${name}`;
    const spec = { containers: [container('a', STRICT)], securityContext: SAFE } as unknown as PodSpec;
    const annotations = {
      [key('a')]: 'runtime/default',
      [key('b')]: 'localhost/x',
      [key('c')]: '',
      other: 'unconfined',
    };
    expect(violationsOf('restricted', spec, annotations)).toEqual([]);
    expect(violationsOf('restricted', spec, { ...annotations, [key('a')]: 'unconfined' })).toEqual([
      {
        title: 'forbidden AppArmor profile',
        detail: `annotation ${key('a')}="unconfined" must not set AppArmor profile type to "unconfined"`,
      },
    ]);
  });

  test.each<[object, string[]]>([
    [{ containers: [container('a', STRICT)], securityContext: SAFE }, []],
    [{ containers: [container('a', { ...STRICT, ...SAFE })] }, []],
    [
      { initContainers: [container('i')], containers: [container('a')] },
      [
        'allowPrivilegeEscalation != false (containers "i", "a" must set securityContext.allowPrivilegeEscalation=false)',
        'unrestricted capabilities (containers "i", "a" must set securityContext.capabilities.drop=["ALL"])',
        'runAsNonRoot != true (pod or containers "i", "a" must set securityContext.runAsNonRoot=true)',
        'seccompProfile (pod or containers "i", "a" must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost")',
      ],
    ],
    [
      {
        containers: [container('a', { ...STRICT, runAsNonRoot: false, runAsUser: 0 })],
        securityContext: { ...SAFE, runAsUser: 0 },
        volumes: [
          { name: 'v', nfs: {} },
          { name: 'c', configMap: {} },
        ],
      },
      [
        'restricted volume types (volume "v" uses restricted volume type "nfs")',
        'runAsNonRoot != true (container "a" must not set securityContext.runAsNonRoot=false)',
        'runAsUser=0 (pod and container "a" must not set runAsUser=0)',
      ],
    ],
  ])('restricted: %j', (spec, violations) => expect(told('restricted', spec)).toEqual(violations));
});

let cluster: FakeCluster;
beforeEach(() => {
  cluster = new FakeCluster();
});

describe('PodSecurity', () => {
  const LABEL = 'pod-security.kubernetes.io/';
  const namespace = (labels: Record<string, string> = {}): KubeObject => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'ns', labels: Object.fromEntries(Object.entries(labels).map(([k, v]) => [LABEL + k, v])) },
  });
  const pod = (name: string, spec: object = {}): KubeObject => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'ns' },
    spec: { containers: [container('c')], ...spec },
  });
  const request = (object: KubeObject, oldObject: KubeObject | null = null) =>
    admissionRequest({
      kind: object.kind,
      object,
      oldObject,
      operation: oldObject === null ? 'CREATE' : 'UPDATE',
      namespace: object.kind === 'Namespace' ? '' : 'ns',
    });
  const plugin = () => podSecurity(cluster);

  it('refuses pods and warns about templates', async () => {
    cluster.seed(namespace({ enforce: 'baseline', warn: 'baseline', 'warn-version': 'v1.30' }));
    expect((await refused(plugin().validate(request(pod('p', { hostPID: true }))))).message).toBe(
      'pods "p" is forbidden: violates PodSecurity "baseline:latest": host namespaces (hostPID=true)',
    );
    await plugin().validate(request(pod('p')));
    const { spec } = pod('p', { hostPID: true });
    const deployment = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'd' },
      spec: { template: { spec } },
    };
    const asked = request(deployment);
    await plugin().validate(asked);
    expect(asked.warnings).toEqual(['would violate PodSecurity "baseline:v1.30": host namespaces (hostPID=true)']);
  });

  it.each<[Record<string, string>, string | undefined]>([
    [{ enforce: 'baseline' }, 'baseline:latest'],
    [{ enforce: 'baseline', 'enforce-version': 'v1.30' }, 'baseline:v1.30'],
    [{ enforce: 'baseline', 'warn-version': 'v1.20' }, 'baseline:v1.20'],
    [{ enforce: 'baseline', warn: 'privileged' }, undefined],
    [{ enforce: 'baseline', 'warn-version': '1.20' }, 'baseline:latest'],
    [{ enforce: 'baseline', warn: 'typo' }, undefined],
    [{ enforce: 'typo' }, undefined],
  ])('with the labels %j, warns about a template by the policy %s', async (labels, policy) => {
    cluster.seed(namespace(labels));
    const template = pod('p', { hostPID: true });
    const asked = request({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'd' }, spec: { template } });
    await plugin().validate(asked);
    expect(asked.warnings.map((text) => text.split('"')[1])).toEqual(policy ? [policy] : []);
  });

  const strictly = (more: object, own: object = {}) => ({
    securityContext: { ...SAFE, ...more },
    containers: [container('c', STRICT, own)],
  });
  it.each<[string, string, string, object]>([
    ['v1.22', 'v1.23', 'runAsUser=0', strictly({ runAsUser: 0 })],
    ['v1.18', 'v1.19', 'seccompProfile', strictly({ seccompProfile: undefined })],
    ['v1.21', 'v1.22', 'unrestricted capabilities', strictly({}, { securityContext: { ...STRICT, capabilities: {} } })],
    ['v1.32', 'v1.31', 'forbidden sysctls', strictly({ sysctls: [{ name: 'net.ipv4.tcp_rmem' }] })],
    ['latest', 'v1.36', 'forbidden sysctls', strictly({ sysctls: [{ name: 'net.ipv4.tcp_notsent_lowat' }] })],
    ['v1.33', 'latest', 'probe or lifecycle host', strictly({}, { livenessProbe: { tcpSocket: { host: 'h' } } })],
    ['v1.33', 'v1.34', 'probe or lifecycle host', strictly({}, { lifecycle: { preStop: { httpGet: { host: 'h' } } } })],
  ])('version %s admits a pod that %s rejects for %s', async (admits, rejects, rule, spec) => {
    cluster.seed(namespace({ enforce: 'restricted', 'enforce-version': admits }));
    await plugin().validate(request(pod('p', spec)));
    cluster.seed(namespace({ enforce: 'restricted', 'enforce-version': rejects }));
    expect((await refused(plugin().validate(request(pod('p', spec))))).message).toContain(`${rejects}": ${rule} (`);
  });

  it.each<Record<string, string>>([
    { enforce: 'Restricted' },
    { enforce: '' },
    { enforce: 'restricted', 'enforce-version': 'v1.05' },
  ])('enforces restricted:latest for the invalid labels %j', async (labels) => {
    cluster.seed(namespace(labels));
    expect((await refused(plugin().validate(request(pod('p'))))).message).toContain('"restricted:latest"');
  });

  it('lets a pod that predates the policy change, except for its images', async () => {
    cluster.seed(namespace({ enforce: 'restricted' }));
    const old = pod('p', { schedulingGates: [{ name: 'gate' }] });
    await plugin().validate(request(pod('p'), old));
    await plugin().validate(request({ ...old, metadata: { ...old.metadata, labels: { a: 'b' } } }, old));
    expect(
      (await refused(plugin().validate(request(pod('p', { containers: [{ name: 'c', image: 'new' }] }), old)))).code,
    ).toBe(403);
  });

  it('refuses invalid labels, and lists the pods that violate a stricter level', async () => {
    const wrong = request(namespace({ enforce: 'strict', 'audit-version': '1.30' }));
    expect((await refused(plugin().validate(wrong))).details?.causes?.map(({ field }) => field)).toEqual([
      `metadata.labels[${LABEL}enforce]`,
      `metadata.labels[${LABEL}audit-version]`,
    ]);
    cluster.seed(
      pod('b', { hostPID: true }),
      pod('a', { hostPID: true }),
      pod('c'),
      pod('d', { hostIPC: true, os: {} }),
    );
    const stricter = request(namespace({ enforce: 'baseline' }), namespace());
    await plugin().validate(stricter);
    expect(stricter.warnings).toEqual([
      'existing pods in namespace "ns" violate the new PodSecurity enforce level "baseline:latest"',
      'a (and 2 other pods): host namespaces',
    ]);
    const milder = request(namespace({ enforce: 'baseline' }), namespace({ enforce: 'restricted' }));
    await plugin().validate(milder);
    expect(milder.warnings).toEqual([]);
  });
});

describe('RuntimeClass', () => {
  const pod = (spec: object): KubeObject => ({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p' }, spec });
  const admit = async (object: KubeObject) => {
    await runtimeClass(cluster).admit(admissionRequest({ kind: 'Pod', object, namespace: 'ns' }));
    return object.spec;
  };

  it('gives a pod the overhead and scheduling constraints of its class', async () => {
    cluster.seed({
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: { name: 'small' },
      overhead: { podFixed: { cpu: '10m' } },
      scheduling: { nodeSelector: { vm: 'yes' }, tolerations: [{ key: 'vm' }] },
    });
    expect(await admit(pod({ runtimeClassName: 'small', nodeSelector: { a: 'b' } }))).toEqual({
      runtimeClassName: 'small',
      overhead: { cpu: '10m' },
      nodeSelector: { a: 'b', vm: 'yes' },
      tolerations: [{ key: 'vm' }],
    });
    expect((await refused(admit(pod({ runtimeClassName: 'small', nodeSelector: { vm: 'no' } })))).code).toBe(403);
    expect((await refused(admit(pod({ runtimeClassName: 'nope' })))).message).toBe(
      'pods "p" is forbidden: pod rejected: RuntimeClass "nope" not found',
    );
  });
});
