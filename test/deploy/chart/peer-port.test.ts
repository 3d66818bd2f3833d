// @module-tag extended
/**
 * Who gets in at the peer port of a release. Helm looks objects up in Keel's own Kubernetes API, which needs no tool in the gate, and a
 * real member gets the peer settings and files of a pod.
 */
import { X509Certificate } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ConnectionOptions } from 'node:tls';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TestKube } from '../../../src/testing/index.js';
import { startTestKube } from '../../../src/testing/index.js';
import { startServer } from '../../e2e/protections/support/server.js';
import { Authority } from '../../support/tls/certificates.js';
import { isAnswered, pemsOf } from '../../support/tls/ends.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';
import type { Values } from './changes.js';
import { CLIENT_TLS, merged, PEER_TLS, releasedChart, SELF_SIGNED } from './changes.js';
import { CHART, helm, kubectl, objectsIn, temporaryFolder } from './helm.js';

const YEAR_MS = 365.25 * 86_400_000;
const BASE = { replicaCount: 3, auth: { token: { type: 'simple' } } };
const PLAIN = { auth: { peer: { secureTransport: false } } };
const OWN = { auth: { peer: PEER_TLS } };
const CLAIM = { spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '8Gi' } } } };

const ca = Authority.make();
const ownMember = pemsOf(ca.issue('member', { commonName: 'keel-member', hosts: ['127.0.0.1'] }));
const ownClient = pemsOf(ca.issue('client', { commonName: 'client' }));
const OWN_FILES = {
  'tls.crt': `${ownMember.cert}`,
  'tls.key': `${ownMember.key}`,
  'ca.crt': readFileSync(ca.caFile, 'utf8'),
};

let kube: TestKube;

/** Makes a namespace for the release `app`. */
async function releaseIn(namespace: string) {
  const run = (args: string[], input?: object) =>
    kubectl([`--namespace=${namespace}`, ...args], kube.kubeconfig, JSON.stringify(input));
  const get = async (what: string) => JSON.parse(await run(['get', what, '--output=json']));
  const call = (args: string[], values?: Values) =>
    helm([`--namespace=${namespace}`, ...args], values, kube.kubeconfig);
  const create = (kind: string, name: string, fields: object, apiVersion = 'v1') =>
    run(['create', '--filename=-'], { apiVersion, kind, metadata: { name }, ...fields });
  const pod = async () => (await get('statefulset/app-etcd')).spec.template.spec;
  await create('Namespace', namespace, {});

  /** Returns the files that a kubelet would now give the pod, by their paths. */
  async function filesOf({ volumes, containers }: any): Promise<Record<string, string>> {
    const { items } = await get('secrets,configmaps');
    const files = containers[0].volumeMounts.flatMap(({ name, mountPath }: any) => {
      const { secret, configMap } = volumes.find((volume: any) => volume.name === name) ?? {};
      if (!secret && !configMap) return [];
      const { data } = items.find(({ metadata }: any) => metadata.name === (secret?.secretName ?? configMap.name));
      const keys: string[] = secret?.items?.map(({ key }: any) => key) ?? Object.keys(data);
      return keys.map((key) => [`${mountPath}/${key}`, secret ? atob(data[key]) : data[key]]);
    });
    return Object.fromEntries(files);
  }

  return {
    run,
    get,
    create,
    pod,
    filesOf,
    helm: call,
    upgrade: (values: Values = {}, chart = CHART) => call(['upgrade', '--install', 'app', chart], merged(BASE, values)),
    scheme: async () => /=(https?):/.exec((await get('configmap/app-etcd-members')).data.members)?.[1],
    policies: async (): Promise<string[]> =>
      (await get('networkpolicies')).items.map(({ metadata }: any) => metadata.name),

    async certificate(): Promise<{ cert: string; key: string }> {
      const files = await filesOf(await pod());
      return { cert: files['/etc/keel/peer-tls/tls.crt']!, key: files['/etc/keel/peer-tls/tls.key']! };
    },

    /** Starts a member with the pod's peer settings. @returns the names of the callers that it lets in */
    async admitted(spec: any, callers: Record<string, ConnectionOptions>): Promise<string[]> {
      const dir = temporaryFolder();
      for (const [path, text] of Object.entries(await filesOf(spec))) {
        mkdirSync(join(dir, path, '..'), { recursive: true });
        writeFileSync(join(dir, path), text);
      }
      const settings = spec.containers[0].env.filter(({ name }: any) => name.startsWith('ETCD_PEER_'));
      const env = Object.fromEntries(settings.map(({ name, value }: any) => [name, value.replace(/^\//, `${dir}/`)]));
      await using member = await startServer({ flags: ['--auto-tls'], env, hasTls: true });
      const answers = await Promise.all(Object.values(callers).map((caller) => isAnswered(member.ports.peer, caller)));
      return Object.keys(callers).filter((_, i) => answers[i]);
    },
  };
}

/** Tells whether a policy lets a pod that is no member reach a port. */
function isOpenToAll({ ingress }: any, number: number, wanted = 'TCP'): boolean {
  const covers = ({ port, endPort = port, protocol }: any) =>
    protocol === wanted && port <= number && number <= endPort;
  return ingress.some(({ from, ports }: any) => from === undefined && ports.some(covers));
}

describe('the peer port of the Helm chart', {
  ...needsSystem('posix'),
  ...needs('helm', 'kubectl', 'keel-previous'),
  timeout: 300_000,
}, () => {
  beforeAll(async () => {
    kube = await startTestKube({ flags: { controllers: 'serviceaccount-controller' } });
  }, 300_000);

  afterAll(async () => {
    await kube?.stop();
    ca.remove();
  });

  test('a new installation lets in only its own members, with a certificate that lasts 100 years', async () => {
    const [release, other] = [await releaseIn('new'), await releaseIn('other')];
    await Promise.all([release.upgrade(), other.upgrade()]);
    const [pod, member] = [await release.pod(), await release.certificate()];
    const callers = { member, ofOtherRelease: await other.certificate(), nobody: {} };
    expect(await release.scheme()).toBe('https');
    expect(await release.admitted(pod, callers)).toEqual(['member']);
    expect(await release.policies()).toEqual([]);

    const files = await release.filesOf(pod);
    expect(Object.keys(files).filter((path) => path.endsWith('.key'))).toEqual(['/etc/keel/peer-tls/tls.key']);
    for (const pem of [member.cert, files['/etc/keel/peer-trust/generated.crt']!])
      expect((Date.parse(new X509Certificate(pem).validTo) - Date.now()) / YEAR_MS).toBeCloseTo(100);
  });

  test('the generated certificate outlasts an upgrade and an uninstall, and follows clusterDomain', async () => {
    const release = await releaseIn('kept');
    const state = async () => [await release.pod(), await release.filesOf(await release.pod())];
    await release.upgrade();
    const [before, old] = [await state(), await release.certificate()];
    await release.upgrade();
    expect(await state()).toEqual(before);
    await release.create('PersistentVolumeClaim', 'data-app-etcd-0', CLAIM);
    await release.helm(['uninstall', 'app']);
    await release.upgrade();
    expect(await state()).toEqual(before);

    await release.upgrade({ clusterDomain: 'example.test' });
    const renewed = await release.certificate();
    for (const domain of ['cluster.local', 'example.test'])
      expect(
        new X509Certificate(renewed.cert).checkHost(`app-etcd-2.app-etcd-headless.kept.svc.${domain}`),
      ).toBeDefined();
    expect(await release.admitted(await release.pod(), { old, renewed })).toEqual(['old', 'renewed']);
  });

  test("old and new pods let each other in, and no client, while they move to the operator's certificates or back", async () => {
    const release = await releaseIn('moved');
    await release.upgrade();
    const oldPod = await release.pod();
    const callers = { generated: await release.certificate(), ownMember, ownClient };
    async function expectBoth(...pods: object[]): Promise<void> {
      for (const pod of pods) expect(await release.admitted(pod, callers)).toEqual(['generated', 'ownMember']);
    }
    await expect(release.upgrade(OWN)).rejects.toThrow('The Secret keel-tls has no certificate in tls.crt');
    await release.create('Secret', 'keel-tls', { stringData: OWN_FILES });
    await expect(release.upgrade({ ...OWN, replicaCount: 1 })).rejects.toThrow('Set replicaCount=3');

    expect(await release.upgrade(OWN)).toContain('run this upgrade again');
    const newPod = await release.pod();
    await expectBoth(oldPod, newPod);
    await release.helm(['rollback', 'app']);
    expect(await release.pod()).toEqual(oldPod);
    await expectBoth(oldPod, newPod);
    await release.upgrade(OWN);
    await release.upgrade();
    await expectBoth(oldPod, newPod);

    await release.upgrade(OWN);
    const volumes = [...oldPod.volumes, { name: 'data', emptyDir: {} }];
    await release.create('Pod', 'app-etcd-0', { spec: { ...oldPod, volumes } });
    await release.upgrade(OWN);
    expect(await release.pod()).toEqual(newPod);
    await release.run(['delete', 'pod/app-etcd-0']);
    await release.upgrade(OWN);
    expect(await release.admitted(await release.pod(), callers)).toEqual(['ownMember']);
    await expect(release.upgrade()).rejects.toThrow('Keep the values of auth.peer');
  });

  test("with the operator's Secret, only a certificate for the members' names gets in, also after an upgrade", async () => {
    const release = await releaseIn('named');
    const issue = (name: string, host: string) =>
      pemsOf(ca.issue(name, { commonName: 'keel-member', hosts: ['127.0.0.1', host] }));
    const member = issue('named', '*.app-etcd-headless.named.svc.cluster.local');
    const callers = {
      member,
      ofOtherRelease: issue('other', '*.app-etcd-headless.other.svc.cluster.local'),
      ownClient,
    };
    const admitted = async () => release.admitted(await release.pod(), { ...callers, nobody: {} });
    const files = { 'tls.crt': `${member.cert}`, 'tls.key': `${member.key}` };
    const values = { auth: { peer: CLIENT_TLS } };
    await release.create('Secret', 'keel-tls', { stringData: files });
    await release.upgrade(values, releasedChart());
    await expect(release.upgrade(values)).rejects.toThrow('The Secret keel-tls has no certificate in ca.crt');
    await release.run(['delete', 'secret/keel-tls']);
    await release.create('Secret', 'keel-tls', { stringData: { ...OWN_FILES, ...files } });
    await release.helm(['upgrade', 'app', CHART, '--reuse-values']);
    expect(await admitted()).toEqual(['member']);

    // A member does not start with both allowed hosts and allowed common names.
    await release.create('ConfigMap', 'own', { data: { ETCD_PEER_CERT_ALLOWED_CN: 'keel-member' } });
    await release.upgrade({ ...values, extraEnvVarsCM: 'own' });
    expect(JSON.stringify(await release.pod())).not.toContain('ALLOWED_HOSTNAME');
  });

  test('useAutoTLS gives a generated certificate, and members that run with self-signed ones get it after a stop', async () => {
    const values = { auth: { peer: { secureTransport: true, useAutoTLS: true } } };
    const [fresh, running] = [await releaseIn('auto'), await releaseIn('self-signed')];
    await fresh.upgrade(values);
    expect(await fresh.admitted(await fresh.pod(), { member: await fresh.certificate(), nobody: {} })).toEqual([
      'member',
    ]);

    await running.upgrade(values, releasedChart());
    expect(await running.upgrade(values)).toContain('upgrade with replicaCount=0');
    expect((await running.pod()).containers[0].env).toContainEqual({ name: 'ETCD_PEER_AUTO_TLS', value: 'true' });
    expect(await running.policies()).toEqual(['app-etcd-peer-port']);
    await running.upgrade({ ...values, replicaCount: 0 });
    await running.upgrade(values);
    expect((await running.certificate()).cert).toContain('BEGIN CERTIFICATE');

    const render = (more: Values) =>
      helm(['template', 'app', CHART], { ...values, networkPolicy: { enabled: true }, ...more });
    await expect(render({})).rejects.toThrow(/existingSecret.*ETCD_PEER_AUTO_TLS/);
    expect(await render({ extraEnvVars: [SELF_SIGNED] })).toContain('https://0.0.0.0:2380');
  });

  test("the members keep the generated certificate until cert-manager's exists", async () => {
    const release = await releaseIn('issued');
    await release.upgrade();
    const values = {
      auth: { peer: { secureTransport: true } },
      certManager: { enabled: true, issuerRef: { name: 'ca' } },
    };
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const versions = [{ name: 'v1', served: true, storage: true, schema }];
    const spec = {
      group: 'cert-manager.io',
      scope: 'Namespaced',
      names: { kind: 'Certificate', plural: 'certificates' },
      versions,
    };
    await release.create(
      'CustomResourceDefinition',
      'certificates.cert-manager.io',
      { spec },
      'apiextensions.k8s.io/v1',
    );
    await release.run(['wait', '--for=condition=Established', 'crd', '--all']);
    const generated = await release.certificate();

    expect(await release.upgrade(values)).toContain('until cert-manager has issued theirs');
    expect(await release.certificate()).toEqual(generated);
    await release.create('Secret', (await release.get('certificate/app-etcd')).spec.secretName, {
      stringData: OWN_FILES,
    });
    await release.upgrade(values);
    expect((await release.certificate()).cert).toBe(OWN_FILES['tls.crt']);
  });

  test('an upgrade and an installation on kept volumes keep their peer URLs, and get a policy that closes only the peer port', async () => {
    const release = await releaseIn('upgraded');
    const state = async () => [await release.scheme(), ...(await release.policies())];
    await release.upgrade({}, releasedChart());
    await release.upgrade();
    await release.upgrade();
    expect(await state()).toEqual(['http', 'app-etcd-peer-port']);

    const { spec } = await release.get('networkpolicy/app-etcd-peer-port');
    const { selector } = (await release.get('service/app-etcd-headless')).spec;
    expect([spec.policyTypes, spec.egress, spec.podSelector]).toEqual([
      ['Ingress'],
      undefined,
      { matchLabels: selector },
    ]);
    expect(spec.ingress.filter(({ from }: any) => from)).toEqual([
      { from: [{ podSelector: spec.podSelector }], ports: [{ port: 2380, protocol: 'TCP' }] },
    ]);
    const ports = Array.from({ length: 65_535 }, (_, i) => i + 1);
    const closed = ['TCP', 'UDP', 'SCTP'].map((protocol) => ports.filter((port) => !isOpenToAll(spec, port, protocol)));
    expect(closed).toEqual([[2380], [], []]);

    await release.create('PersistentVolumeClaim', 'data-app-etcd-2', CLAIM);
    await release.helm(['uninstall', 'app']);
    await release.upgrade();
    expect(await state()).toEqual(['http', 'app-etcd-peer-port']);

    await release.upgrade({ auth: { peer: { secureTransport: true } } });
    await release.upgrade();
    expect(await state()).toEqual(['https', 'app-etcd-peer-port']);
  });

  test('without peer certificates, the operator has to choose beside another policy, and where nothing can be looked up', async () => {
    const release = await releaseIn('denied');
    const choice = /networkPolicy.enabled=true.*networkPolicy.enabled=false.*auth.peer.secureTransport/;
    await expect(helm(['template', 'app', CHART])).rejects.toThrow(choice);

    await release.helm(['install', 'second', CHART], merged(BASE, PLAIN));
    await release.upgrade(PLAIN);
    const others = ['deny', 'second-etcd-peer-port'];
    await release.create('NetworkPolicy', 'deny', { spec: { podSelector: {} } }, 'networking.k8s.io/v1');
    const selfSigned = { auth: { peer: { secureTransport: true, useAutoTLS: true } }, extraEnvVars: [SELF_SIGNED] };
    for (const values of [PLAIN, selfSigned]) await expect(release.upgrade(values)).rejects.toThrow(choice);
    await release.upgrade({ ...PLAIN, networkPolicy: { enabled: false } });
    expect(await release.policies()).toEqual(others);
    await release.upgrade({ ...PLAIN, networkPolicy: { enabled: true } });
    await release.upgrade(PLAIN);
    expect(await release.policies()).toEqual(['app-etcd', ...others]);
  });

  test.each(['ClusterIP', 'NodePort', 'LoadBalancer'])(
    "the clients' Service of the type %s has only the client port",
    async (type) => {
      const service = { type, peerPort: 2380, nodePorts: { peer: 30002 } };
      const objects = objectsIn(await helm(['template', 'app', CHART], { service, networkPolicy: { enabled: true } }));
      const { spec } = objects.find(({ kind, metadata }) => kind === 'Service' && metadata.name === 'app-etcd');
      expect(spec.ports).toEqual([{ name: 'client', port: 2379, targetPort: 'client' }]);
    },
  );
});
