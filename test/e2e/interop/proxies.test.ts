/** etcd's own proxies in front of Keel, which has none. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { ctl, useMembers } from '../../store/embed/members.js';
import { freePorts } from '../../support/network/ports.js';
import { findProgram } from '../../support/programs/binaries.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { untilPasses } from '../../support/time/until.js';
import { needs } from '../../support/vitest/tiers.js';

const { path, start } = useMembers();

describe('a proxy of etcd 3.7 in front of Keel', needs('etcd-3.7'), () => {
  test.each(['gateway', 'grpc-proxy'])('%s passes on keys, watches, leases, locks and logins', async (command) => {
    const member = await start('a', { config: { bcryptCost: 4 } });
    await ctl(member, 'put', 'k', 'v');
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const own = command === 'gateway' ? [] : [`--advertise-client-url=${address}`];
    const flags = [`--endpoints=${new URL(member.clientUrls[0]!).host}`, `--listen-addr=${address}`, ...own];
    const proxy = spawn(findProgram('etcd-3.7')!, [command, 'start', ...flags], { cwd: path(), stdio: 'ignore' });
    const ended = once(proxy, 'exit');
    const through = async (line: string, interrupt?: RegExp): Promise<string> => {
      const args = ['--endpoints', address, '--command-timeout=30s', ...line.split(' ')];
      const { out, err } = await runKeelctl({ args, ...(interrupt && { interrupt }) });
      return out + err;
    };
    try {
      await untilPasses(async () => expect(await through('get k')).toBe('k\nv\n'));
      const lease = (await through('lease grant 500')).split(' ')[1];
      expect(await through(`put k w --lease ${lease}`)).toBe('OK\n');
      expect(await through(`lease keep-alive --once ${lease}`)).toContain('keepalived with TTL(');
      expect(await through('watch k --rev 2', /w\n/)).toBe('PUT\nk\nv\nPUT\nk\nw\n');
      expect(await through('lock l', /\n\n/)).toMatch(/^l\/\w+\n\n$/);
      await through('user add root:pw');
      expect(await through('auth enable')).toBe('Authentication Enabled\n');
      expect(await through('put k x')).toContain('user name is empty');
      expect(await through('--user root:pw get k')).toBe('k\nw\n');
    } finally {
      proxy.kill('SIGKILL');
      await ended;
    }
  });

  test.each(['a new password', 'a revoke'])(
    "grpc-proxy tells all its clients when its first client's watch ends after %s, and they can resume",
    async (change) => {
      const member = await start('a', { config: { bcryptCost: 4 } });
      const connect = (endpoints: string, name: string): KeelClient => {
        const client = new KeelClient({ endpoints, auth: { name, password: 'p' }, requestTimeoutMs: 60_000 });
        onTestFinished(() => client.close());
        return client;
      };
      const root = connect(member.clientUrls[0]!, 'root');
      for (const name of ['root', 'ann', 'bob']) {
        await root.auth.userAdd(name, 'p');
        await root.auth.roleAdd(name);
        await root.auth.userGrantRole(name, name);
        await root.auth.roleGrantPermission(name, 'read', 'app/', { prefix: true });
      }
      await root.auth.enable();
      const { revision } = (await root.put('app/b', '1')).header;
      await root.put('app/a', '1');
      const address = `127.0.0.1:${(await freePorts(1))[0]}`;
      const flags = [`--endpoints=${new URL(member.clientUrls[0]!).host}`, `--listen-addr=${address}`];
      const proxy = spawn(findProgram('etcd-3.7')!, ['grpc-proxy', 'start', ...flags], {
        cwd: path(),
        stdio: 'ignore',
      });
      onTestFinished(async () => void (await Promise.all([once(proxy, 'exit'), proxy.kill('SIGKILL')])));
      const watch = (name: string, key: string, startRevision: number) =>
        connect(address, name).watch(key, { startRevision })[Symbol.asyncIterator]();

      const ofAnn = watch('ann', 'app/a', revision);
      await ofAnn.next();
      const ofBob = watch('bob', 'app/b', revision);
      await ofBob.next();
      if (change === 'a revoke') await root.auth.userRevokeRole('ann', 'ann');
      else await root.auth.userChangePassword('ann', 'q');
      await root.put('app/b', '2');
      const [, error] = await Promise.all([ofAnn, ofBob].map((one) => one.next().catch((err) => err)));
      expect(error.code).toBe('ERR_COMPACTED');
      const { value } = await watch('bob', 'app/b', error.compactRevision).next();
      expect(value).toMatchObject({ events: [{ kv: { value: Buffer.from('2') } }] });
    },
  );
});
