// @module-tag extended
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Auth } from '../../../src/base/wire/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { Cluster, withCluster } from '../../support/servers/cluster.js';
import { describeStores } from '../../support/servers/stores.js';
import { FaultyLine } from '../faulty-line.js';

it('a live map stops when its permission is revoked (M6)', () =>
  withCluster({ kind: 'keel', size: 1, flags: ['--bcrypt-cost=4'] }, async ({ endpoints }) => {
    await using root = new KeelClient({ endpoints, auth: { name: 'root', password: 'secret' } });
    await using ann = new KeelClient({ endpoints, auth: { name: 'ann', password: 'secret' } });
    for (const name of ['root', 'ann']) {
      await root.auth.userAdd(name, 'secret');
      await root.auth.roleAdd(name);
      await root.auth.userGrantRole(name, name);
    }
    await root.auth.roleGrantPermission('ann', 'read', 'config/', { prefix: true });
    await root.auth.enable();
    const map = await ann.text().live('config/');
    await Promise.all([once(map, 'change'), root.put('config/a', '')]);
    const [[error]] = await Promise.all([
      once(map, 'error'),
      root.auth.roleRevokePermission('ann', 'config/', { prefix: true }),
    ]);
    expect(error.code).toBe('ERR_PERMISSION_DENIED');
  }));

describeStores('client with a user', (kind) => {
  let cluster: Cluster;
  let open: KeelClient;

  beforeAll(async () => {
    cluster = await Cluster.start({ kind, size: 1 });
    open = new KeelClient({ endpoints: cluster.endpoints });
    await open.auth.userAdd('root', 'secret');
    await open.auth.roleAdd('root');
    await open.auth.userGrantRole('root', 'root');
    await open.auth.roleAdd('reader');
    await open.auth.roleGrantPermission('reader', 'read', 'public/', { prefix: true });
    await open.auth.userAdd('alice', 'wonder');
    await open.auth.userGrantRole('alice', 'reader');
    await open.auth.enable();
  });

  afterAll(async () => {
    await open?.close();
    await cluster?.dispose();
  });

  const as = (name: string, password: string) =>
    new KeelClient({ endpoints: cluster.endpoints, auth: { name, password } });

  it('may do what its roles allow', async () => {
    const root = as('root', 'secret');
    const alice = as('alice', 'wonder');
    await root.put('public/a', 'v');
    expect((await alice.get('public/', { prefix: true })).count).toBe(1);
    await expect(alice.put('public/a', 'w')).rejects.toMatchObject({ code: 'ERR_PERMISSION_DENIED', grpcCode: 7 });
    await expect(alice.get('private')).rejects.toMatchObject({ code: 'ERR_PERMISSION_DENIED' });
    await expect(open.get('public/a')).rejects.toMatchObject({ code: 'ERR_USER_EMPTY' });
    await expect(as('alice', 'wrong').get('public/a')).rejects.toMatchObject({ code: 'ERR_AUTH_FAILED' });
    const watch = alice.watch('private');
    await expect(watch[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'ERR_PERMISSION_DENIED' });
    expect((await root.auth.userGet('alice')).roles).toEqual(['reader']);
    expect((await root.auth.roleGet('reader')).permissions).toEqual([
      { kind: 'read', key: Buffer.from('public/'), rangeEnd: Buffer.from('public0') },
    ]);
    await root.close();
    await alice.close();
  });

  it('follows a leader with the permission to read alone (L9)', async () => {
    await using root = as('root', 'secret');
    await using alice = as('alice', 'wonder');
    const look = async () => (await alice.observeLeader('public/leader').next()).value?.value.toString();
    expect(await root.withLeadership('public/leader', 'me', look)).toBe('me');
  });

  it('has a live map stopped by a revoked permission when the map next connects (M6)', async () => {
    const dialer = new FaultyLine();
    await using root = as('root', 'secret');
    await using alice = new KeelClient({
      endpoints: cluster.endpoints,
      auth: { name: 'alice', password: 'wonder' },
      dialer,
    });
    await root.auth.roleGrantPermission('reader', 'read', 'lent/', { prefix: true });
    const map = await alice.text().live('lent/');
    await Promise.all([once(map, 'change'), root.put('lent/a', '')]);
    await root.auth.roleRevokePermission('reader', 'lent/', { prefix: true });
    const stopped = once(map, 'error');
    dialer.cutStreams();
    dialer.heal();
    expect([(await stopped)[0].code, map.connected]).toEqual(['ERR_PERMISSION_DENIED', false]);
  });

  it('sends a token that was issued elsewhere, and does not renew it (C3)', async () => {
    const { token } = await open.caller.ask(Auth.Authenticate, { name: 'alice', password: 'wonder' }, 'read');
    await using guest = new KeelClient({ endpoints: cluster.endpoints, token });
    await using root = as('root', 'secret');
    expect((await guest.get('public/none')).count).toBe(0);
    await root.auth.userChangePassword('alice', 'wonder');
    await expect(guest.get('public/none')).rejects.toMatchObject({ code: 'ERR_INVALID_AUTH_TOKEN' });
  });

  it('copies with make-mirror what it may read, and needs no other key', async () => {
    const [to] = cluster.endpoints;
    const root = as('root', 'secret');
    await root.put('public/m', 'v');
    const whole = ['--endpoints', to!, '--user=alice:wonder', 'make-mirror', '--prefix=public/', '--dest-prefix=copy/'];
    // A poll has a `then`, and is no promise.
    const copied = Promise.resolve(
      expect.poll(async () => (await root.get('copy/m')).kvs[0]?.value.toString()).toBe('v'),
    );
    const mirror = runKeelctl({ args: [...whole, '--dest-user=root:secret', to!], interrupt: copied });
    await copied;
    expect((await mirror).err).toBe('');
    await root.close();
  });

  describe('a client whose token the server has forgotten', () => {
    it('gets a new token for calls and for watches (C2)', async () => {
      const root = as('root', 'secret');
      await root.put('public/b', '1');
      const watch = root.watch('public/b');
      await watch.created();
      const events: string[] = [];
      watch.on('event', (e) => events.push(e.kv.value.toString()));
      const { name } = cluster.members[0]!;
      await cluster.kill9(name);
      await cluster.restart(name);
      await root.put('public/b', '2');
      await expect.poll(() => events).toEqual(['2']);
      await root.close();
    });
  });
});
