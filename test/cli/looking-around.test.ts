// @module-tag extended
/** `keelctl ls`, completion, and the small things that people try first. */
import fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { KeelClient, Op } from '../../src/client/index.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { describeStores } from '../support/servers/stores.js';
import { checkAsync } from '../support/vitest/fc.js';

test.each([
  ['set', 'put'],
  ['rm', 'del'],
])('keelctl %s suggests %s', async (typed, meant) => {
  const { code, err } = await runKeelctl({ args: [typed, 'k'] });
  expect([code, err]).toEqual([1, expect.stringContaining(`Did you mean this?\n\t${meant}\n\n`)]);
});

describeStores('keelctl', (kind) => {
  let cluster: Cluster;
  let client: KeelClient;
  const env = () => ({ ETCDCTL_ENDPOINTS: cluster.endpoints[0]!, ETCDCTL_COMMAND_TIMEOUT: '60s' });
  const ctl = (...args: string[]) => runKeelctl({ args, env: env() });
  /** Completion gives up on a busy machine, so it is polled. */
  const offered = (...args: string[]) => expect.poll(async () => (await ctl('__completeNoDesc', ...args)).out);
  const store = async (keys: readonly string[], value = ''): Promise<void> => {
    for (let at = 0; at < keys.length; at += 128) {
      await client.txn({ success: keys.slice(at, at + 128).map((key) => Op.put(Buffer.from(key, 'latin1'), value)) });
    }
  };
  const numbered = (prefix: string, length: number) => Array.from({ length }, (_, i) => prefix + i);

  beforeAll(async () => {
    cluster = await Cluster.start({ kind, size: 2, flags: ['--bcrypt-cost=4', '--strict-reconfig-check=false'] });
    client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: 60_000 });
  });
  beforeEach(() => client.delete('', { prefix: true }));
  afterAll(async () => {
    await client?.close();
    await cluster?.dispose();
  });

  test('ls lists each key and folder of a level once, with the number of its keys', async () => {
    const stem = fc.string({
      unit: fc.constantFrom('a', '/', '/', '0', '.', '\0', '\xff'),
      minLength: 1,
      maxLength: 4,
    });
    const family = fc.tuple(stem, fc.constantFrom(0, 0, 1, 63, 64, 150)).map(([key, n]) => [key, ...numbered(key, n)]);
    const prefixes = fc.constantFrom('', '', '/', 'a');
    const property = fc.asyncProperty(fc.array(family), prefixes, async (families, prefix) => {
      await client.delete('', { prefix: true });
      const keys = [...new Set(families.flat())].sort();
      await store(keys);
      const lines = keys
        .filter((key) => key.startsWith(prefix))
        .map((key) => {
          const [folder] = new RegExp(`^${prefix}.[^/]*/`, 's').exec(key) ?? [];
          return folder ? `${folder}\t${keys.filter((other) => other.startsWith(folder)).length} keys\n` : `${key}\n`;
        });
      const out = [...new Set(lines)].join('').replaceAll('\t1 keys', '\t1 key');
      expect(await ctl('ls', prefix)).toEqual({ code: 0, out, err: '' });
    });
    await checkAsync(property, { runs: 25 });
  });

  test('ls receives neither the values nor all names of a large folder', async () => {
    await store([...numbered('a/', 3000), 'b', ...numbered('c/', 3000)], 'v'.repeat(500));
    const sent = async (): Promise<number> => {
      const metrics = await (await fetch(`http://${cluster.endpoints[0]!.replace('http://', '')}/metrics`)).text();
      return Number(/^etcd_network_client_grpc_sent_bytes_total (.*)/m.exec(metrics)![1]);
    };
    const before = await sent();
    expect((await ctl('ls')).out).toBe('a/\t3000 keys\nb\nc/\t3000 keys\n');
    expect((await sent()) - before).toBeLessThan(10_000);
  });

  test('ls needs few requests for many folders, since etcd walks the rest of the range for each', async () => {
    await store(numbered('d', 100).flatMap((folder) => numbered(`${folder}/`, 70)));
    const ranges = async (): Promise<number> => {
      const metrics = await (await fetch(`http://${cluster.endpoints[0]!.replace('http://', '')}/metrics`)).text();
      return Number(/^grpc_server_started_total\{grpc_method="Range".* (\d+)$/m.exec(metrics)![1]);
    };
    await ctl('get', 'd');
    const before = await ranges();
    expect((await ctl('ls')).out.match(/\t70 keys\n/g)).toHaveLength(100);
    expect((await ranges()) - before).toBeLessThan(25);
  });

  test('ls escapes control characters on a terminal, and gives exact names in JSON', async () => {
    await store(['\x1b[2J/k']);
    const { out } = await runKeelctl({ args: ['ls'], env: env(), screen: { rows: 24, columns: 80 } });
    expect(out).toBe('"\\x1b[2J/"\t1 key\n');
    const { entries } = JSON.parse((await ctl('ls', '-w', 'json')).out);
    expect(entries).toEqual([{ name: btoa('\x1b[2J/'), folder: true, keys: 1 }]);
  });

  test('put --ttl attaches the key to a new lease, and writes nothing if the flag cannot be followed', async () => {
    for (const wrong of [['--ttl=0'], ['--ttl=soon'], ['--ttl=5s', '--lease=1'], ['--ttl=5s', '--ignore-lease']]) {
      expect((await ctl('put', 'k', 'v', ...wrong)).code).toBe(128);
    }
    expect((await runKeelctl({ args: ['txn'], env: env(), stdin: '\nput k v --ttl 5s\n\n\n' })).code).toBe(128);
    expect((await ctl('ls')).out).toBe('');
    for (const ttl of ['10m', '600', '599.5s']) {
      expect((await ctl('put', 'k', 'v', '--ttl', ttl)).out).toBe('OK\n');
      const lease = BigInt(/"Lease" : (\d+)/.exec((await ctl('get', 'k', '-w', 'fields')).out)![1]!);
      expect((await ctl('lease', 'timetolive', lease.toString(16))).out).toContain('TTL(600s)');
    }
  });

  test('completion offers one level of keys, and members, and gives up silently', async () => {
    await store(['/app/a', '/app/b/c', '/app/line\nbreak', '--prefix']);
    await offered('del', '').toBe('/app/\n:6\n');
    await offered('get', '/app/').toBe('/app/a\n/app/b/\n:6\n');
    await offered('member', 'remove', cluster.first.name).toBe(`${cluster.first.name}\n:4\n`);
    const nothing = { code: 0, out: ':4\n', err: expect.stringMatching(/^Completion ended.*\n$/) };
    expect(await ctl('__complete', '--user=root', 'get', '')).toEqual(nothing);
    const at = env();
    cluster.pause(cluster.first.name);
    expect(await runKeelctl({ args: ['__complete', 'get', ''], env: at })).toEqual(nothing);
    cluster.resume(cluster.first.name);
    await expect.poll(async () => (await ctl('put', 'k', 'v')).code).toBe(0);
  });

  test('a name stands for the ID of its member, but an empty one does not', async () => {
    const { members } = await client.cluster.memberList();
    for (const { id, name, peerUrls } of members) {
      const { out } = await ctl('member', 'update', name, `--peer-urls=${peerUrls}`);
      expect(out).toContain(`${id.toString(16)} updated`);
    }
    const learner = await cluster.newcomer('learner');
    const { out } = await ctl('member', 'add', 'learner', '--learner', `--peer-urls=${learner.peerUrl}`);
    expect((await ctl('member', 'remove', '')).code).toBe(128);
    expect((await ctl('member', 'remove', /Member +(\w+)/.exec(out)![1]!)).code).toBe(0);
  });

  test('with authentication, ls shows what the user may read, and a time-out names the member without a leader', async () => {
    await store(['a/1', 'a/2', 'a/3', 'b/1']);
    const { auth } = client;
    for (const name of ['root', 'reader']) {
      await auth.userAdd(name, 'secret');
      await auth.roleAdd(name);
      await auth.userGrantRole(name, name);
    }
    for (const key of ['a/1', 'a/3']) await auth.roleGrantPermission('reader', 'read', key);
    await ctl('auth', 'enable');
    const err = 'Only the keys that this user may read are listed.\n';
    expect(await ctl('ls', '--user=reader:secret')).toEqual({ code: 0, out: 'a/\t2 keys\n', err });
    await cluster.kill9(cluster.names[1]!);
    const args = [
      'get',
      'a/1',
      '--user=reader:secret',
      '--command-timeout=300ms',
      `--endpoints=${cluster.endpoints[0]}`,
    ];
    await expect.poll(async () => (await runKeelctl({ args })).err).toMatch(/member at \S+ has no leader.*\nError: /);
  });
});
