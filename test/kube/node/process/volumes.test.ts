// @module-tag extended

import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Pod, Volume } from '../../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { startPersistentVolumes } from '../../../../src/kube/controllers/persistent-volume/index.js';
import type { Gvr } from '../../../../src/kube/kit/index.js';
import {
  CONFIG_MAPS,
  HttpApiClient,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  PODS,
  SECRETS,
  SERVICES,
  STORAGE_CLASSES,
} from '../../../../src/kube/kit/index.js';
import { reachedAt } from '../../../../src/kube/node/host/low-ports.js';
import { offerFolders } from '../../../../src/kube/node/process/volumes/claimed-folders.js';
import { PodVolumes } from '../../../../src/kube/node/process/volumes/pod-volumes.js';
import { environmentOf } from '../../../../src/kube/node/spec/environment.js';
import { skipFor } from '../../../support/vitest/tiers.js';
import { KubeWorld } from '../../support/kube-world.js';

const namespace = 'default';
const isRoot = process.getuid?.() === 0;

describe('volumes and environment of process containers', () => {
  let world: KubeWorld;
  let dir: string;
  beforeAll(async () => {
    world = await KubeWorld.start([startPersistentVolumes]);
    dir = mkdtempSync(join(tmpdir(), 'keel-volumes-'));
    await make(CONFIG_MAPS, 'app', { data: { 'app.conf': 'one', LEVEL: 'debug' }, binaryData: { 'a.bin': 'AP8=' } });
    await make(SECRETS, 'login', { data: { user: Buffer.from('ann').toString('base64') } });
  });
  afterAll(async () => {
    await world?.stop();
    rmSync(dir, { recursive: true, force: true });
  });

  const make = (gvr: Gvr, name: string, more: object): Promise<KubeObject> => {
    const kinds: Record<string, string> = {
      configmaps: 'ConfigMap',
      secrets: 'Secret',
      services: 'Service',
      persistentvolumeclaims: 'PersistentVolumeClaim',
    };
    const kind = kinds[gvr.plural] as string;
    return world.create(gvr, { apiVersion: 'v1', kind, metadata: { name, namespace }, ...more });
  };

  let pods = 0;
  /** A pod that mounts all its volumes; `token` leaves it the volume that admission gives it. */
  const podWith = async (volumes: object[], spec: object = {}, container: object = {}): Promise<Pod> => {
    const volumeMounts = volumes.map((volume, i) => ({ name: (volume as { name: string }).name, mountPath: `/m${i}` }));
    return world.client.resource(PODS).create(namespace, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: `p${pods++}`, namespace, labels: { app: 'web' } },
      spec: {
        automountServiceAccountToken: false,
        containers: [{ name: 'c', image: 'x', volumeMounts, ...container }],
        volumes,
        ...spec,
      },
    });
  };
  const open = async (pod: Pod, hasViews = true) => {
    const volumes = new PodVolumes({ dir: join(dir, pod.metadata.uid!), context: world.context, hasViews });
    return { volumes, paths: await volumes.open(pod) };
  };
  const text = (...parts: string[]): string => readFileSync(join(...parts), 'utf8');
  const mode = (...parts: string[]): number => statSync(join(...parts)).mode & 0o777;
  const failure = async (volume: object): Promise<unknown> =>
    open(await podWith([{ name: 'v', ...volume }])).then(
      () => 'opened',
      (err) => `${err.reason} ${err.message.replace('MountVolume.SetUp failed for volume "v" : ', '')}`,
    );

  test('the files of a ConfigMap change all at once', async () => {
    const pod = await podWith([
      { name: 'all', configMap: { name: 'app' } },
      { name: 'some', configMap: { name: 'app', defaultMode: 0o444, items: [{ key: 'LEVEL', path: 'etc/level' }] } },
    ]);
    const { volumes, paths } = await open(pod);
    const all = paths.get('all')!;
    expect(text(all, 'app.conf')).toBe('one');
    expect([...readFileSync(join(all, 'a.bin'))]).toEqual([0, 255]);
    expect(readlinkSync(join(all, 'app.conf'))).toBe('..data/app.conf');
    expect(mode(all, 'app.conf')).toBe(0o644);
    expect(text(paths.get('some')!, 'etc/level')).toBe('debug');
    expect(mode(paths.get('some')!, 'etc/level')).toBe(0o444);

    const before = readlinkSync(join(all, '..data'));
    const data = { 'app.conf': 'two', extra: 'x', LEVEL: null };
    await world.client.resource(CONFIG_MAPS).patch(namespace, 'app', 'merge', { data });
    await world.until('the new text', () => text(all, 'app.conf') === 'two' && text(all, 'extra') === 'x');
    await world.until('the old state is gone', () => !existsSync(join(all, before)) && !existsSync(join(all, 'LEVEL')));
    expect(() => lstatSync(join(all, 'LEVEL'))).toThrow('ENOENT');
    // Its key is gone: what was there stays.
    expect(text(paths.get('some')!, 'etc/level')).toBe('debug');
    await world.client.resource(CONFIG_MAPS).patch(namespace, 'app', 'merge', { data: { LEVEL: 'info' } });
    await world.until('the key is back', () => text(paths.get('some')!, 'etc/level') === 'info');

    await volumes.close();
    expect(existsSync(join(dir, pod.metadata.uid!, 'volumes'))).toBe(false);
  });

  test('Secrets have the modes of their volume, in a folder that is closed to other users', async () => {
    const items = [{ key: 'user', path: 'user', mode: 0o400 }];
    const volumes = [
      { name: 's', secret: { secretName: 'login' } },
      { name: 't', secret: { secretName: 'login', defaultMode: 0o440 } },
      { name: 'u', projected: { sources: [{ secret: { name: 'login', items } }] } },
    ];
    const { volumes: opened, paths } = await open(await podWith(volumes));
    expect(text(paths.get('s')!, 'user')).toBe('ann');
    expect(['s', 't', 'u'].map((name) => mode(paths.get(name)!, 'user'))).toEqual([0o644, 0o440, 0o400]);
    expect(mode(paths.get('s')!, '..')).toBe(0o700);
    await opened.close();
  });

  test('the volume added by admission has a valid token, the CA and the namespace', async () => {
    const pod = await podWith([], { automountServiceAccountToken: true });
    // The root CA is published by a controller that does not run here.
    if ((await world.get(CONFIG_MAPS, namespace, 'kube-root-ca.crt')) === undefined) {
      await make(CONFIG_MAPS, 'kube-root-ca.crt', { data: { 'ca.crt': 'PEM' } });
    }
    const { volumes, paths } = await open(pod);
    const [[name, folder] = []] = paths;
    expect(name).toMatch(/^kube-api-access-/);
    expect(text(folder!, 'namespace')).toBe(namespace);
    expect(text(folder!, 'ca.crt')).not.toBe('');
    expect(mode(folder!, 'token')).toBe(0o644);
    const token = text(folder!, 'token');
    const client = new HttpApiClient({ server: world.plane.kube.url, token, insecureSkipTlsVerify: true });
    const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
    const { body } = await client.raw('POST', '/apis/authentication.k8s.io/v1/selfsubjectreviews', review);
    client.close();
    expect((body as KubeObject).status.userInfo).toMatchObject({
      username: 'system:serviceaccount:default:default',
      extra: { 'authentication.kubernetes.io/pod-name': [pod.metadata.name] },
    });
    await volumes.close();
  });

  test('a failed attempt keeps the token for the next one', async () => {
    const pod = await podWith([{ name: 'late', configMap: { name: 'late' } }], { automountServiceAccountToken: true });
    const volumes = new PodVolumes({ dir: join(dir, pod.metadata.uid!), context: world.context, hasViews: true });
    const [late, access] = pod.spec.volumes as [Volume, Volume];
    // The token comes first, so that it is there when the other fails.
    const ordered = { ...pod, spec: { ...pod.spec, volumes: [access, late] } };
    await expect(volumes.open(ordered)).rejects.toThrow('configmap "late" not found');
    const token = text(dir, pod.metadata.uid!, 'volumes', access.name, 'token');
    await make(CONFIG_MAPS, 'late', { data: { a: 'b' } });
    const paths = await volumes.open(ordered);
    expect(text(paths.get('late')!, 'a')).toBe('b');
    expect(text(paths.get(access.name)!, 'token')).toBe(token);
    await volumes.close();
  });

  test('downward API files follow the pod', async () => {
    const items = [
      { path: 'labels', fieldRef: { fieldPath: 'metadata.labels' } },
      { path: 'cpu', resourceFieldRef: { containerName: 'c', resource: 'limits.cpu', divisor: '1m' } },
    ];
    const resources = { limits: { cpu: '1500m' } };
    const pod = await podWith([{ name: 'd', downwardAPI: { items } }], {}, { resources });
    const { volumes, paths } = await open(pod);
    expect(text(paths.get('d')!, 'labels')).toBe('app="web"');
    expect(text(paths.get('d')!, 'cpu')).toBe('1500');
    const labels = { app: 'web', tier: 'a"b' };
    volumes.changed({ ...pod, metadata: { ...pod.metadata, labels } });
    await world.until('the new labels', () => text(paths.get('d')!, 'labels') === 'app="web"\ntier="a\\"b"');
    await volumes.close();
  });

  test('an emptyDir survives a restart of the kubelet, and is deleted with the pod', async () => {
    const pod = await podWith([{ name: 'e', emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } }]);
    const first = await open(pod);
    writeFileSync(join(first.paths.get('e')!, 'kept'), 'x');
    const second = await open(pod);
    expect(text(second.paths.get('e')!, 'kept')).toBe('x');
    await second.volumes.close();
    expect(existsSync(first.paths.get('e')!)).toBe(false);
  });

  test(
    'fsGroup owns files created in an emptyDir, and can read all others',
    skipFor(!isRoot && 'it needs root'),
    async () => {
      const volumes = [
        { name: 'e', emptyDir: {} },
        { name: 's', secret: { secretName: 'login', defaultMode: 0o400 } },
      ];
      const pod = await podWith(volumes, { securityContext: { fsGroup: 4321, runAsUser: 4322 } });
      const opened = await open(pod);
      const at = statSync(opened.paths.get('e')!);
      expect([at.gid, at.mode & 0o2770]).toEqual([4321, 0o2770]);
      const secret = statSync(join(opened.paths.get('s')!, 'user'));
      expect([secret.uid, secret.gid, secret.mode & 0o777]).toEqual([4322, 4321, 0o440]);
      await opened.volumes.close();
    },
  );

  test(
    'without views only the user of the containers can read Secrets',
    skipFor(!isRoot && 'it needs root'),
    async () => {
      const pod = await podWith([{ name: 's', secret: { secretName: 'login' } }], {
        securityContext: { runAsUser: 4322 },
      });
      const { volumes, paths } = await open(pod, false);
      expect([mode(paths.get('s')!, 'user'), mode(paths.get('s')!, '..')]).toEqual([0o600, 0o711]);
      await volumes.close();
    },
  );

  test('a claim is the folder of its volume, and survives the pod', async () => {
    const path = join(dir, 'pv');
    await world.create(PERSISTENT_VOLUMES, {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: 'pv' },
      spec: { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path } },
    });
    const pod = await podWith([{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }]);
    // The pod is there first: it waits.
    const opening = open(pod);
    await make(PERSISTENT_VOLUME_CLAIMS, 'data', {
      spec: { accessModes: ['ReadWriteOnce'], storageClassName: '', resources: { requests: { storage: '1Gi' } } },
    });
    const { volumes, paths } = await opening;
    expect(paths.get('v')).toBe(path);
    writeFileSync(join(path, 'row'), '1');
    await volumes.close();
    expect(text(path, 'row')).toBe('1');
  });

  test('a claim without a class gets its own folder, which is deleted with the claim', async () => {
    const end = offerFolders(world.context, join(dir, 'claimed'));
    await world.until('the class', () => world.get(STORAGE_CLASSES, '', 'standard'));
    await make(PERSISTENT_VOLUME_CLAIMS, 'own', {
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    });
    const pod = await podWith([{ name: 'v', persistentVolumeClaim: { claimName: 'own' } }]);
    const { volumes, paths } = await open(pod);
    const path = paths.get('v')!;
    expect(path.startsWith(join(dir, 'claimed', 'pvc-'))).toBe(true);
    expect(mode(path)).toBe(0o777);
    writeFileSync(join(path, 'row'), '1');
    await volumes.close();
    expect(text(path, 'row')).toBe('1');
    const more = { spec: { resources: { requests: { storage: '2Gi' } } } };
    await world.client.resource(PERSISTENT_VOLUME_CLAIMS).patch(namespace, 'own', 'merge', more);
    await world.until('the claim has grown', async () => {
      const grown = await world.get(PERSISTENT_VOLUME_CLAIMS, namespace, 'own');
      return grown?.status?.capacity?.storage === '2Gi';
    });
    await world.client.resource(PODS).delete(namespace, pod.metadata.name!, { gracePeriodSeconds: 0 });
    await world.client.resource(PERSISTENT_VOLUME_CLAIMS).delete(namespace, 'own');
    await world.until('the folder is gone', () => !existsSync(path));
    end();
  });

  test('a pod that is being deleted does not wait for claims', async () => {
    const pod = await podWith([{ name: 'v', persistentVolumeClaim: { claimName: 'nowhere' } }]);
    const volumes = new PodVolumes({ dir: join(dir, 'x'), context: world.context, hasViews: true });
    const opening = volumes.open(pod).catch((err) => err.message);
    volumes.changed({ ...pod, metadata: { ...pod.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } });
    expect(await opening).toBe(
      'MountVolume.SetUp failed for volume "v" : error processing PVC default/nowhere: persistentvolumeclaim "nowhere" not found',
    );
    await volumes.close();
  });

  test('a volume that cannot be mounted gives the reason', async () => {
    const file = join(dir, 'file');
    writeFileSync(file, '');
    chmodSync(file, 0o600);
    const cases: [object, string][] = [
      [{ configMap: { name: 'none' } }, 'FailedMount configmap "none" not found'],
      [{ configMap: { name: 'none', optional: true } }, 'opened'],
      [{ secret: { secretName: 'none' } }, 'FailedMount secret "none" not found'],
      [
        { secret: { secretName: 'login', items: [{ key: 'k', path: 'k' }] } },
        'FailedMount references non-existent secret key: k',
      ],
      [
        { hostPath: { path: file, type: 'Directory' } },
        `FailedMount hostPath type check failed: ${file} is not a directory`,
      ],
      [
        { hostPath: { path: `${file}.2`, type: 'File' } },
        `FailedMount hostPath type check failed: ${file}.2 is not a file`,
      ],
      [{ hostPath: { path: `${file}.3`, type: 'FileOrCreate' } }, 'opened'],
      [{ hostPath: { path: join(dir, 'a/b'), type: 'DirectoryOrCreate' } }, 'opened'],
      [
        { nfs: { server: 's', path: '/x' } },
        'FailedMount no volume plugin matched: processes of this machine have no volumes of the kind nfs',
      ],
    ];
    for (const [volume, expected] of cases) expect(await failure(volume)).toBe(expected);
    expect(existsSync(`${file}.3`) && statSync(join(dir, 'a/b')).isDirectory()).toBe(true);
  });

  test('a volume that no container mounts is ignored', async () => {
    const volumes = [{ name: 'v', configMap: { name: 'none' } }];
    const { paths } = await open(await podWith(volumes, {}, { volumeMounts: [] }));
    expect(paths.size).toBe(0);
  });

  describe('environment', () => {
    const environment = async (container: object, spec: object = {}): Promise<Record<string, string>> => {
      const pod = await podWith([], spec, container);
      const request = { pod, container: pod.spec.containers[0]!, podIp: '127.244.0.5', hostIp: '127.0.0.1' };
      return environmentOf(request, world.context);
    };
    const from = (name: string, valueFrom: object): object => ({ name, valueFrom });
    const refused = (container: object): Promise<unknown> =>
      environment(container).then(
        () => 'made',
        (err) => `${err.reason} ${err.message}`,
      );

    test('takes values from their sources, in order', async () => {
      const env = await environment(
        {
          resources: { requests: { memory: '64Mi' } },
          envFrom: [{ prefix: 'S_', secretRef: { name: 'login' } }, { configMapRef: { name: 'none', optional: true } }],
          env: [
            { name: 'GREETING', value: 'hi $(S_user), $(LATER) $$(S_user)' },
            { name: 'LATER', value: 'x' },
            from('CONF', { configMapKeyRef: { name: 'app', key: 'app.conf' } }),
            from('NONE', { secretKeyRef: { name: 'login', key: 'none', optional: true } }),
            from('IP', { fieldRef: { fieldPath: 'status.podIP' } }),
            from('HOST', { fieldRef: { fieldPath: 'status.hostIP' } }),
            from('APP', { fieldRef: { fieldPath: "metadata.labels['app']" } }),
            from('MEMORY', { resourceFieldRef: { resource: 'requests.memory', divisor: '1Mi' } }),
            { name: 'URL', value: 'https://$(KUBERNETES_SERVICE_HOST):$(KUBERNETES_SERVICE_PORT)' },
          ],
        },
        { hostname: 'box' },
      );
      expect(env).toMatchObject({
        GREETING: 'hi ann, $(LATER) $(S_user)',
        CONF: 'two',
        IP: '127.244.0.5',
        HOST: '127.0.0.1',
        APP: 'web',
        MEMORY: '64',
        S_user: 'ann',
        HOSTNAME: 'box',
        PATH: process.env.PATH,
        HOME: process.env.HOME,
      });
      expect(env.URL).toMatch(/^https:\/\/10\.96\.0\.1:443$/);
      expect(env).not.toHaveProperty('NONE');
      expect(Object.keys(env).filter((name) => name.startsWith('KEEL') || name.startsWith('VITEST'))).toEqual([]);
    });

    test('has the Services of the namespace, unless enableServiceLinks is false', async () => {
      const service = await make(SERVICES, 'my-web', {
        spec: {
          ports: [
            { name: 'http', port: 80 },
            { name: 'dns', port: 53, protocol: 'UDP' },
          ],
        },
      });
      await world.until('the informer', () => world.context.informers.of(SERVICES).get(namespace, 'my-web'));
      const ip = service.spec.clusterIP;
      expect(await environment({})).toMatchObject({
        MY_WEB_SERVICE_HOST: ip,
        MY_WEB_SERVICE_PORT: String(reachedAt(80)),
        MY_WEB_SERVICE_PORT_HTTP: String(reachedAt(80)),
        MY_WEB_PORT: `tcp://${ip}:${reachedAt(80)}`,
        MY_WEB_PORT_80_TCP_ADDR: ip,
        MY_WEB_PORT_53_UDP: `udp://${ip}:${reachedAt(53)}`,
      });
      const without = await environment({}, { enableServiceLinks: false });
      expect(Object.keys(without).filter((name) => name.startsWith('MY_WEB'))).toEqual([]);
      expect(without).toHaveProperty('KUBERNETES_SERVICE_HOST');
    });

    test('reports missing sources', async () => {
      const reason = 'CreateContainerConfigError';
      const key = (ref: object): object => ({ env: [from('X', ref)] });
      expect(await refused({ envFrom: [{ configMapRef: { name: 'x' } }] })).toBe(`${reason} configmap "x" not found`);
      expect(await refused(key({ secretKeyRef: { name: 'x', key: 'k' } }))).toBe(`${reason} secret "x" not found`);
      expect(await refused(key({ configMapKeyRef: { name: 'app', key: 'k' } }))).toBe(
        `${reason} couldn't find key k in ConfigMap default/app`,
      );
    });
  });
});
