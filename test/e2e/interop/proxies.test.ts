/** etcd's own proxies in front of Keel, which has none. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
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
});
