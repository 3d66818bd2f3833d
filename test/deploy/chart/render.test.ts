// @module-tag extended
/** What Helm makes of the chart without a cluster. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { FALLBACK_RETENTION } from '../../../src/tools/config/fallback-retention.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';
import { ALERTS_FILE } from '../monitoring.js';
import { CHART, helm, objectsIn, parentChart, temporaryFolder } from './helm.js';

const RECIPIENT = `age1${'q'.repeat(58)}`;
/** Without a cluster, the chart asks how the peer port is protected. */
const CHOSEN = { networkPolicy: { enabled: true } };

async function render(values: object, ...args: string[]) {
  const objects = objectsIn(
    await helm(['template', 'app', CHART, '--namespace=store', ...args], { ...CHOSEN, ...values }),
  );
  const find = (kind: string, name = 'app-etcd') =>
    objects.find((one) => one.kind === kind && one.metadata.name === name);
  const { spec } = find('StatefulSet');
  const [container] = spec.template.spec.containers;
  const env = Object.fromEntries(container.env.map(({ name, value }: any) => [name, value]));
  expect(container.env).toHaveLength(Object.keys(env).length);
  return {
    objects,
    find,
    spec,
    pod: spec.template.spec,
    container,
    env: { ...find('ConfigMap', 'app-etcd-defaults').data, ...env },
  };
}

async function valuesWithoutEffect(values: object): Promise<string[]> {
  const output = await helm(['install', 'app', CHART, '--dry-run=client'], { ...CHOSEN, ...values });
  return output.split(/have no effect.*/)[1]?.match(/\S+/g) ?? [];
}

describe('the Helm chart', { ...needsSystem('posix'), ...needs('helm') }, () => {
  test('passes helm lint', async () => {
    expect(await helm(['lint', '--strict', CHART])).toContain('0 chart(s) failed');
  });

  test('has no start script, no access to the Kubernetes API, and with helm template no hook but its test', async () => {
    const { objects, pod, container } = await render({});
    expect(container.command[0]).toBe('etcd');
    expect(pod.initContainers).toBeUndefined();
    expect(pod.automountServiceAccountToken).toBe(false);
    expect(objects.flatMap(({ metadata }) => metadata.annotations?.['helm.sh/hook'] ?? [])).toEqual(['test']);
  });

  test('has the probes, resources, compaction and disruption budget of the plain manifests', async () => {
    const plain = readFileSync(join(REPO_ROOT, 'deploy/kubernetes/plain/keel.yaml'), 'utf8').split('---\n');
    const specOf = (kind: string) => plain.map((text) => parse(text)).find((one) => one.kind === kind).spec;
    const [expected] = specOf('StatefulSet').template.spec.containers;
    const { container, find } = await render({});
    for (const field of [
      'startupProbe',
      'livenessProbe',
      'readinessProbe',
      'lifecycle',
      'resources',
      'securityContext',
    ])
      expect(container[field]).toMatchObject(expected[field]);
    expect(find('PodDisruptionBudget').spec.maxUnavailable).toBe(specOf('PodDisruptionBudget').maxUnavailable);
  });

  test('changes only the replicas and the list of members with replicaCount, and makes nothing random if given a password', async () => {
    const rest = [];
    for (const replicaCount of [0, 1, 5]) {
      const { objects, find, spec } = await render({ replicaCount, auth: { rbac: { rootPassword: 'secret' } } });
      const list = find('ConfigMap', 'app-etcd-members');
      const member = (n: number) => `app-etcd-${n}=http://app-etcd-${n}.app-etcd-headless.store.svc.cluster.local:2380`;
      expect(list.data.members.match(/^[^#\n].*/gm) ?? []).toEqual([0, 1, 2, 3, 4].slice(0, replicaCount).map(member));
      expect(spec.replicas).toBe(replicaCount);
      delete spec.replicas;
      rest.push(objects.filter((one) => one !== list));
    }
    expect(rest.slice(1)).toEqual([rest[0], rest[0]]);
  });

  test.each([
    ['app', {}, 'app-etcd', 'app-shop'],
    ['my-etcd-shop', {}, 'my-etcd-shop', 'my-etcd-shop'],
    ['app', { nameOverride: 'kv' }, 'app-kv', 'app-shop'],
    ['app', { fullnameOverride: 'kv' }, 'kv', 'app-shop'],
  ])("gives Bitnami's names to the release %s with %j under the alias etcd", async (release, etcd, name, parent) => {
    const names = ['.Subcharts.etcd', '.'].map((context) => `{{ include "common.names.fullname" ${context} }}`);
    const chart = await parentChart(['etcd'], `{ kind: Names, metadata: { name: ${names.join(' ')} } }`);
    const objects = objectsIn(await helm(['template', release, chart], { etcd: { ...CHOSEN, ...etcd } }));
    expect(objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).toEqual(
      expect.arrayContaining([
        `Names ${name} ${parent}`,
        `StatefulSet ${name}`,
        `Service ${name}`,
        `Service ${name}-headless`,
        `Secret ${name}`,
      ]),
    );
  });

  test('obeys the values that parent charts set', async () => {
    const { find, spec, pod, container, env } = await render({
      image: { repository: 'some/etcd', tag: 'latest' },
      auth: { rbac: { create: false } },
      clusterDomain: 'example.test',
      service: { port: 12379, peerPort: 12380, nodePorts: { clientPort: 30001 } },
      autoCompactionMode: 'revision',
      autoCompactionRetention: 5_000_000,
      defrag: { enabled: true },
      extraEnvVars: [{ name: 'ETCD_LOG_LEVEL', value: '{{ "warn" }}' }],
      persistence: { size: '3Gi', storageClass: 'fast' },
      resources: { limits: { memory: '300Mi' } },
      livenessProbe: { enabled: false },
      readinessProbe: { periodSeconds: 17 },
      startupProbe: { enabled: false, failureThreshold: 1 },
      pdb: { create: false },
      containerSecurityContext: { enabled: false },
      podLabels: { logged: true },
      podAntiAffinityPreset: 'hard',
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ operator: 'Exists' }],
      priorityClassName: 'high',
    });
    expect(container).toMatchObject({
      image: expect.stringMatching(/^keel:/),
      readinessProbe: { periodSeconds: 17 },
      startupProbe: { failureThreshold: 900 },
    });
    expect([container.resources, container.securityContext]).toEqual([{ limits: { memory: '300Mi' } }, {}]);
    expect(
      [
        container.livenessProbe,
        find('Secret'),
        find('PodDisruptionBudget'),
        env.ETCD_INITIAL_ROOT_PASSWORD_FILE,
      ].filter(Boolean),
    ).toEqual([]);
    expect(env).toMatchObject({
      ETCD_AUTO_COMPACTION_MODE: 'revision',
      ETCD_AUTO_COMPACTION_RETENTION: '5000000',
      ETCD_AUTO_DEFRAG: 'true',
      ETCD_LOG_LEVEL: 'warn',
      ETCD_ADVERTISE_CLIENT_URLS: expect.stringContaining(',http://app-etcd.store.svc.example.test:12379'),
    });
    expect(find('Service').spec.ports).toEqual([{ name: 'client', port: 12379, targetPort: 'client' }]);
    expect(spec.volumeClaimTemplates[0].spec).toMatchObject({
      storageClassName: 'fast',
      resources: { requests: { storage: '3Gi' } },
    });
    expect(spec.template.metadata.labels.logged).toBe('true');
    expect(pod).toMatchObject({
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ operator: 'Exists' }],
      priorityClassName: 'high',
      securityContext: { runAsUser: 1001 },
    });
    expect(Object.keys(pod.affinity.podAntiAffinity)).toEqual(['requiredDuringSchedulingIgnoredDuringExecution']);
  });

  test('leaves the IDs to OpenShift, and uses no sleep action before Kubernetes 1.30', async () => {
    const { pod, container } = await render({}, '--api-versions=security.openshift.io/v1', '--kube-version=1.29.3');
    expect(JSON.stringify(pod)).not.toContain('1001');
    expect(Object.keys(container.lifecycle.preStop)).toEqual(['exec']);
  });

  test("puts its defaults before the user's sources of variables, and changed values after them", async () => {
    const values = { extraEnvVarsCM: 'mine', extraEnvVarsSecret: 'secret', backup: { url: 's3://bucket' } };
    const tunables = ({ env }: any) => env.filter(({ name }: any) => /COMPACTION|RETENTION|LEVEL|TOKEN/.test(name));
    const { container } = await render(values);
    const sources = container.envFrom.map((from: any) => (from.configMapRef ?? from.secretRef).name);
    expect(sources).toEqual(['app-etcd-defaults', 'mine', 'secret']);
    expect(tunables(container)).toEqual([]);
    const changed = await render({ ...values, autoCompactionRetention: 0 });
    expect(tunables(changed.container)).toEqual([{ name: 'ETCD_AUTO_COMPACTION_RETENTION', value: '0' }]);
  });

  test('compacts adaptively, unless the user has set a retention', async () => {
    expect((await render({})).env).toMatchObject({
      ETCD_ADAPTIVE_COMPACTION: 'true',
      ETCD_AUTO_COMPACTION_RETENTION: FALLBACK_RETENTION,
    });
    for (const values of [
      { autoCompactionRetention: '1h' },
      { autoCompactionRetention: '' },
      { extraEnvVars: [{ name: 'KEEL_AUTO_COMPACTION_RETENTION', value: '' }] },
    ])
      expect((await render(values)).env).not.toHaveProperty('ETCD_ADAPTIVE_COMPACTION');
  });

  test('renders without a section that is null, or names that section', { timeout: 300_000 }, async () => {
    const sections = (values: object): string[] =>
      Object.entries(values)
        .filter(([, value]) => value.constructor === Object && Object.keys(value).length > 0)
        .flatMap(([key, value]) => [key, ...sections(value).map((path) => `${key}.${path}`)]);
    for (const path of sections(parse(readFileSync(join(CHART, 'values.yaml'), 'utf8')))) {
      await render({}, `--set=${path}=null`).catch(({ stderr }) =>
        expect(stderr).toContain(`${path} must not be null`),
      );
    }
  });

  test("lets a member that runs as root open another user's data", async () => {
    for (const podSecurityContext of [{ enabled: false }, { runAsUser: 0 }]) {
      const { pod, container } = await render({ podSecurityContext });
      expect(pod.securityContext.runAsNonRoot).toBeUndefined();
      expect(container.securityContext.capabilities).toEqual({ drop: ['ALL'], add: ['DAC_OVERRIDE'] });
    }
  });

  test('names the histories beside which empty pods may start, and none by default', async () => {
    const url = 's3://bucket';
    expect((await render({ backup: { url } })).env).not.toHaveProperty('ETCD_BACKUP_IGNORE_HISTORY');
    expect((await render({ backup: { url, ignoreHistory: 'a,b' } })).env.ETCD_BACKUP_IGNORE_HISTORY).toBe('a,b');
  });

  test('passes on a password and a URL as text', async () => {
    const text = `a: "b' #{{ fail }} $(HOME) \\n`;
    const { find, env } = await render({ auth: { rbac: { rootPassword: text } }, backup: { url: `s3://b/${text}` } });
    expect(atob(find('Secret').data['etcd-root-password'])).toBe(text);
    expect(env.ETCD_BACKUP_URL).toBe(`s3://b/${text.split('$').join('$$')}`);
  });

  test('names the values without an effect in its notes', async () => {
    const values = {
      image: { tag: '3.5', digest: '' },
      autoCompactionRetention: 0,
      volumePermissions: { image: { tag: '12' } },
      auth: { rbac: { rootPasword: 'misspelled' } },
      preUpgradeJob: { enabled: false },
      restore: { history: 'without-enabled' },
      podLabels: { any: 'label' },
    };
    expect(await valuesWithoutEffect(values)).toEqual([
      'auth.rbac.rootPasword',
      'image.tag',
      'preUpgradeJob.enabled',
      'restore.history',
      'volumePermissions.image.tag',
    ]);
  });

  test('takes each example of the manual, and uses all its values', async () => {
    const page = readFileSync(join(REPO_ROOT, 'docs/deploy/kubernetes.md'), 'utf8').replace('age1...', RECIPIENT);
    const runbook = readFileSync(join(REPO_ROOT, 'docs/store/runbook.md'), 'utf8').replace(/#(?=\w+: )/g, '');
    const blocks = [...page.matchAll(/```yaml\n(.*?)```/gs), ...runbook.matchAll(/```yaml\n *# Helm\n(.*?)```/gs)];
    const examples = blocks.map(([, text]) => parse(text!));
    expect(examples.length).toBeGreaterThan(6);
    for (const values of examples) expect(await valuesWithoutEffect(values)).toEqual([]);
  });

  test('warns of a certificate and a password that are given but not turned on', async () => {
    const auth = { client: { existingSecret: 'tls' }, rbac: { create: false, rootPassword: 'secret' } };
    const output = await helm(['install', 'app', CHART, '--dry-run=client'], { ...CHOSEN, auth });
    expect(output).toContain('The client port has no TLS');
    expect(output).toContain("Root's password is not used");
  });

  test('counts every key of values.yaml as having an effect', async () => {
    const filled = (value: any): unknown =>
      value.constructor === Object && Object.keys(value).length > 0
        ? Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, filled(inner)]))
        : 'set';
    const all = filled(parse(readFileSync(join(CHART, 'values.yaml'), 'utf8'))) as object;
    const call =
      'include "keel.unusedValues" (dict "used" (include "keel.usedKeys" . | fromYaml) "values" (omit .Values "etcd") "prefix" "")';
    const chart = await parentChart(['etcd'], `unused: {{ ${call} }}`);
    const output = await helm(['template', chart, '--show-only=templates/own.yaml'], {
      ...all,
      etcd: CHOSEN,
      unknown: 'set',
    });
    expect(parse(output)).toEqual({ unused: 'unknown' });
  });

  test.each([
    ['replicaCount=-1', 'replicaCount'],
    ['replicaCount=three', 'replicaCount'],
    ['replicaCount=null', 'replicaCount'],
    ['keelImage.repository=keel:local', 'repository'],
    [`fullnameOverride=${'x'.repeat(53)}`, 'more than 52 characters'],
    ['backup.uri=s3://bucket', 'uri'],
    ['backup.url=bucket', 'url'],
    ['backup.url=s3://bucket,backup.encryptTo=AGE-SECRET-KEY-1', 'encryptTo'],
    [`backup.encryptTo=${RECIPIENT}`, 'no backup without backup.url'],
    ['backup.url=file:///bitnami/etcd/backup', 'a volume that all members share'],
    ['containerPorts.client=2380', 'three different ports'],
    ['restore.enabled=true', 'needs restore.url or backup.url'],
    ['restore.time=2026-01-01T10:00:00', 'time'],
    [`restore.enabled=true,backup.url=s3://bucket,backup.encryptTo=${RECIPIENT}`, 'needs restore.identitySecret'],
    ['auth.peer.secureTransport=true', 'Set auth.peer.existingSecret or certManager.enabled'],
    ['auth.client.enableAuthentication=true', 'auth.client.enableAuthentication would protect nothing'],
    [
      'auth.client.secureTransport=true,auth.client.useAutoTLS=true,auth.client.enableAuthentication=true',
      'would protect nothing',
    ],
    ['auth.peer.existingSecret=tls,auth.peer.allowedCommonName=a', 'would protect nothing'],
    ['certManager.enabled=true', 'certManager.issuerRef.name'],
    ['certManager.enabled=true,certManager.issuerRef.name=ca', 'no port would use its certificate'],
    ['auth.token.type=jwt,auth.token.signMethod=ES256', 'makes only RSA keys'],
    ['autoCompactionMode=revision', 'needs a number of revisions'],
    ['disasterRecovery.enabled=true', 'Use backup.url'],
    ['startFromSnapshot.enabled=true', 'use restore.enabled'],
    ['existingConfigmap=mine', 'existingConfigmap is not supported'],
    ['extraEnvVars[0].name=ETCD_CONFIG_FILE', 'must not set ETCD_CONFIG_FILE'],
    [
      'extraEnvVars[0].name=ETCD_LISTEN_METRICS_URLS,extraEnvVars[0].value=http://127.0.0.1:2381',
      'Add http://0.0.0.0:2381',
    ],
    [
      'extraEnvVars[0].name=KEEL_LISTEN_METRICS_URLS,extraEnvVars[0].value=https://0.0.0.0:9379',
      'Add http://0.0.0.0:2381',
    ],
  ])('refuses %s', async (values, reason) => {
    await expect(render({}, '--set', values)).rejects.toMatchObject({ stderr: expect.stringContaining(reason) });
  });

  test.each([
    ['http://0.0.0.0:9379', 9379],
    ['https://0.0.0.0:9378,http://localhost:9377,http://$(MY_POD_IP):9379', 9379],
    ['http://0.0.0.0:9379,http://[::]:2381', 2381],
    ['http://0.0.0.0:$(PORT)', 2381],
  ])('with the metrics at %s in extraEnvVars, probes and scrapes the port %i', async (value, port) => {
    const { container, find } = await render({ extraEnvVars: [{ name: 'ETCD_LISTEN_METRICS_URLS', value }] });
    expect(container.ports).toContainEqual({ name: 'metrics', containerPort: port });
    expect(find('Service', 'app-etcd-headless').spec.ports).toContainEqual({
      name: 'metrics',
      port,
      targetPort: 'metrics',
    });
  });

  test.each([
    [true, '/readyz?allow=tls-wait'],
    [false, '/readyz'],
  ])('with peer TLS and persistence.enabled=%s, trusts no peer without TLS and probes %s', async (enabled, path) => {
    const auth = { peer: { secureTransport: true, existingSecret: 'tls' } };
    const { container, env } = await render({ auth, persistence: { enabled } });
    expect(env.ETCD_ALLOW_PEER_TLS_CHANGE).toBeUndefined();
    expect(container.readinessProbe.httpGet.path).toBe(path);
  });

  test('asks cert-manager for every name by which clients and peers call a member', async () => {
    const auth = { client: { secureTransport: true }, peer: { secureTransport: true } };
    const { find, pod, env } = await render({ auth, certManager: { enabled: true, issuerRef: { name: 'ca' } } });
    const { dnsNames, secretName } = find('Certificate').spec;
    for (const host of ['app-etcd', '*.app-etcd-headless'])
      for (const domain of ['', '.store', '.store.svc', '.store.svc.cluster.local'])
        expect(dnsNames).toContain(host + domain);
    expect(pod.volumes.filter(({ secret }: any) => secret?.secretName === secretName)).toHaveLength(2);
    expect(env.ETCD_PEER_CLIENT_CERT_AUTH).toBe('true');
    for (const host of env.ETCD_PEER_CERT_ALLOWED_HOSTNAME.split(','))
      expect(dnsNames).toContain(host.replace('app-etcd-0.', '*.'));
    expect(env.ETCD_TRUSTED_CA_FILE).toBeUndefined();
  });

  test('has the alerts and the dashboard of deploy/monitoring, for the job of its ServiceMonitor', async () => {
    const on = { enabled: true };
    const { find } = await render({ metrics: { serviceMonitor: on, prometheusRule: on, dashboard: on } });
    const job = find('ServiceMonitor').spec.endpoints[0].relabelings.find(
      ({ targetLabel }: any) => targetLabel === 'job',
    ).replacement;
    const rules = readFileSync(ALERTS_FILE, 'utf8').replace(/job=~?"[^"]*"/g, `job="${job}"`);
    expect(find('PrometheusRule').spec).toEqual(parse(rules));
    const dashboard = readFileSync(join(REPO_ROOT, 'deploy/monitoring/dashboard.json'), 'utf8');
    expect(Object.values(find('ConfigMap', 'app-etcd-dashboard').data)).toEqual([dashboard]);
  });

  test('says what is missing in a copy that has lost its links', async () => {
    const copy = temporaryFolder();
    cpSync(CHART, copy, { recursive: true, filter: (path) => path !== join(CHART, 'files') });
    await expect(helm(['template', copy, '--set=metrics.dashboard.enabled=true'], CHOSEN)).rejects.toThrow(
      'lacks files/dashboard.json',
    );
  });
});
