// @module-tag extended
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import type { ApiClientOptions, ClusterAccess } from '../../../src/kube/kit/index.js';
import {
  CONFIG_MAPS,
  controllerContext,
  fromKubeconfig,
  fromServiceAccount,
  HttpApiClient,
  NAMESPACES,
  on,
  runController,
} from '../../../src/kube/kit/index.js';
import { Plane } from '../support/plane.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-kubeconfig-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));
beforeEach(() => {
  for (const name of ['KUBECONFIG', 'KUBERNETES_SERVICE_HOST']) vi.stubEnv(name, undefined);
  for (const name of ['HOME', 'USERPROFILE']) vi.stubEnv(name, join(dir, 'no-home'));
});
afterEach(() => void vi.unstubAllEnvs());

function write(name: string, content: string | Buffer | object): string {
  const path = join(dir, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content));
  return path;
}

const config = (cluster: object, user: object = {}) => ({
  'current-context': 'c',
  contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }],
  clusters: [{ name: 'k', cluster }],
  users: [{ name: 'u', user }],
});

describe('fromKubeconfig finds its files as kubectl does', () => {
  test('in a list the first file with a name wins, missing files are skipped, and paths follow their file', () => {
    const contexts = [{ name: 'c', context: { cluster: 'k', user: 'u', namespace: 'shop' } }];
    const first = write('a/config', { 'current-context': '', contexts, clusters: null });
    write('b/token', 'secret\n');
    const second = write('b/config', config({ server: 'https://second' }, { tokenFile: 'token' }));
    const third = write('c/config', { ...config({ server: 'https://third' }), 'current-context': 'other' });
    vi.stubEnv('KUBECONFIG', [join(dir, 'missing'), first, '', write('empty', ''), second, third].join(delimiter));
    expect(fromKubeconfig()).toMatchObject({ server: 'https://second', token: 'secret', namespace: 'shop' });
    expect(fromKubeconfig(third, 'c')).toEqual({ server: 'https://third' });
    expect(() => fromKubeconfig(third)).toThrow('no context "other"');
  });

  test('without KUBECONFIG it reads ~/.kube/config, also in a pod', () => {
    expect(() => fromKubeconfig()).toThrow(/no kubeconfig at .*config: set KUBECONFIG/);
    write('home/.kube/config', config({ server: 'localhost:8080' }));
    vi.stubEnv('HOME', join(dir, 'home'));
    vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1');
    expect(fromKubeconfig('').server).toBe('http://localhost:8080');
    expect(() => fromKubeconfig(join(dir, 'missing'))).toThrow('ENOENT');
  });
});

describe('with a server', () => {
  let plane: Plane;
  let admin: ClusterAccess;
  let cluster: object;
  const clients: HttpApiClient[] = [];
  const connect = (options: ApiClientOptions) => clients[clients.push(new HttpApiClient(options)) - 1]!;
  const as = (user: object) => fromKubeconfig(write('user/config', config(cluster, user)));
  const whoIs = async (client: HttpApiClient) => {
    const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
    const { status, body } = await client.raw('POST', '/apis/authentication.k8s.io/v1/selfsubjectreviews', review);
    return status === 201 ? (body as any).status.userInfo.username : status;
  };
  beforeAll(async () => {
    plane = await Plane.start('embedded', { tokenFile: 'one,ann,1\ntwo,bob,2\n' });
    admin = fromKubeconfig(plane.kube.kubeconfig);
    cluster = { server: admin.server, 'certificate-authority': write('ca.crt', admin.ca as Buffer) };
  });
  afterAll(async () => {
    for (const client of clients) client.close();
    await plane.stop();
  });

  test("in a pod the client follows the token's rotation, unless the program has put another token in", async () => {
    write('account/ca.crt', admin.ca as Buffer);
    write('account/namespace', 'shop');
    const token = write('account/token', 'one');
    vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1');
    vi.stubEnv('KUBERNETES_SERVICE_PORT', new URL(admin.server).port);
    const access = fromServiceAccount(dirname(token));
    const client = connect(access);
    expect([access.namespace, await whoIs(client)]).toEqual(['shop', 'ann']);
    expect(await whoIs(connect({ ...access, token: 'two' }))).toBe('bob');
    writeFileSync(token, 'two');
    expect(await whoIs(client)).toBe('bob');
    rmSync(token);
    expect(await whoIs(client)).toBe('bob');
  });

  const apiVersion = 'client.authentication.k8s.io/v1';
  const plugIn = (code: string) => ({ exec: { apiVersion, command: process.execPath, args: ['-e', code] } });
  /** Prints the given statuses in turn, and notes what each run was told. */
  const printing = (...statuses: object[]) => {
    const runs = write('runs', '');
    const { exec } = plugIn(`const { RUNS, KUBERNETES_EXEC_INFO } = process.env;
      const run = fs.readFileSync(RUNS, 'utf8').split('\\n').length - 1;
      fs.appendFileSync(RUNS, KUBERNETES_EXEC_INFO + '\\n');
      console.log(JSON.stringify({ apiVersion: '${apiVersion}', status: ${JSON.stringify(statuses)}[run] }))`);
    const client = connect(as({ exec: { ...exec, env: [{ name: 'RUNS', value: runs }], provideClusterInfo: true } }));
    return { client, runs: () => readFileSync(runs, 'utf8').trim().split('\n') };
  };

  test('an exec plug-in runs once for parallel calls, and again when its token has expired or is refused', async () => {
    const expired = { token: 'one', expirationTimestamp: '2001-01-01T00:00:00Z' };
    const { client, runs } = printing(expired, { token: 'revoked' }, { token: 'two' });
    expect(await Promise.all([whoIs(client), whoIs(client)])).toEqual(['ann', 'ann']);
    expect([await whoIs(client), await whoIs(client), runs().length]).toEqual(['bob', 'bob', 3]);
    expect(JSON.parse(runs()[0]!).spec).toMatchObject({ interactive: false, cluster: { server: admin.server } });
  });

  test.each([
    [0, 'ann'],
    [3, 'ended with status 3'],
  ])(
    'a call does not wait for a process that an exec plug-in with status %i has left behind',
    async (status, outcome) => {
      const left = write('left', '');
      const user =
        plugIn(`const agent = child_process.spawn(process.execPath, ['-e', 'setTimeout(() => {}, 120000)'], { stdio: 'inherit', detached: true });
      fs.writeFileSync(${JSON.stringify(left)}, String(agent.pid));
      agent.unref();
      console.log(JSON.stringify({ apiVersion: '${apiVersion}', status: { token: 'one' } }));
      process.exitCode = ${status};`);
      const seen = await whoIs(connect(as(user))).catch(String);
      process.kill(Number.parseInt(readFileSync(left, 'utf8'), 10));
      expect(seen).toContain(outcome);
    },
  );

  test('an exec plug-in may give a certificate', async () => {
    const { client } = printing({ clientCertificateData: String(admin.cert), clientKeyData: String(admin.key) });
    expect(await whoIs(client)).toBe(await whoIs(connect(admin)));
  });

  test.each([
    [
      'is missing',
      { exec: { apiVersion, command: './login', installHint: 'get it' } },
      /user.login cannot be.*get it/s,
    ],
    ['fails', plugIn('process.exit(3)'), 'ended with status 3'],
    ['prints no JSON', plugIn('console.log("hello")'), 'printed no JSON'],
    ['prints no token', plugIn(`console.log('{"apiVersion":"${apiVersion}"}')`), 'neither a token nor'],
    ['hangs', plugIn('setInterval(() => {}, 1000)'), 'gave no answer within timeoutMs'],
  ])('a call fails with the reason if the exec plug-in %s', async (how, user, reason) => {
    await expect(whoIs(connect({ ...as(user), timeoutMs: how === 'hangs' ? 200 : 60_000 }))).rejects.toThrow(reason);
  });

  test('impersonation and tls-server-name of a kubeconfig are followed', async () => {
    const pair = { 'client-certificate': write('me.crt', admin.cert!), 'client-key': write('me.key', admin.key!) };
    expect(await whoIs(connect(as({ ...pair, as: 'eve', 'as-groups': ['a', 'b'] })))).toBe('eve');
    const named = fromKubeconfig(write('named', config({ ...cluster, 'tls-server-name': 'other.example' })));
    await expect(whoIs(connect(named))).rejects.toThrow('other.example');
  });

  test('a controller of one namespace needs only a Role in it, and still sees cluster-scoped objects', async () => {
    const client = connect(admin);
    const rbac = (plural: string) => client.resource({ group: 'rbac.authorization.k8s.io', version: 'v1', plural });
    const allow = async (kind: string, namespace: string, resource: string) => {
      const head = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata: { name: 'ann' } };
      const rules = [{ apiGroups: [''], resources: [resource], verbs: ['list', 'watch'] }];
      await rbac(`${kind.toLowerCase()}s`).create(namespace, { ...head, kind, rules });
      const binding = { roleRef: { kind, name: 'ann' }, subjects: [{ kind: 'User', name: 'ann' }] };
      await rbac(`${kind.toLowerCase()}bindings`).create(namespace, { ...head, kind: `${kind}Binding`, ...binding });
    };
    await allow('Role', 'default', 'configmaps');
    await allow('ClusterRole', '', 'namespaces');
    const context = controllerContext({ client: connect(as({ token: 'one' })), namespace: 'default' });
    const keys: string[] = [];
    const controller = runController(context, {
      name: 'test',
      sources: [on(context.informers.of(CONFIG_MAPS)), on(context.informers.of(NAMESPACES))],
      sync: async (key) => void keys.push(key),
    });
    try {
      await context.informers.allSynced();
      for (const namespace of ['kube-system', 'default']) {
        await client
          .resource(CONFIG_MAPS)
          .create(namespace, { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } });
      }
      await expect.poll(() => keys).toContain('default/a');
      expect(keys.filter((key) => key.startsWith('kube-system'))).toEqual(['kube-system']);
    } finally {
      await controller.stop();
      context.informers.stop();
    }
    expect(() => controllerContext({ client, namespaces: ['a'] } as never)).toThrow('Did you mean namespace?');
    expect(() => runController(context, { name: 'a', sources: [], reconcile() {} } as never)).toThrow('mean sync?');
  });
});
