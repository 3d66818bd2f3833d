/** An application with a lock, a leadership, a registration and a live map, which knows only the address of HAProxy. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { freePorts } from '../support/network/ports.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import type { ClusterOptions } from '../support/servers/cluster.js';
import { Cluster } from '../support/servers/cluster.js';
import { startHaproxy } from '../support/servers/haproxy.js';
import { Authority } from '../support/tls/certificates.js';
import { needs } from '../support/vitest/tiers.js';
import { keysOf } from './one-member.js';

function start(program: string, args: string[], cwd: string): ChildProcess {
  const child = spawn(program, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

/** HAProxy ends TLS, asks for a certificate of the authority in `clients.pem`, and passes the bytes on. */
function startWithTls(dir: string, port: number, endpoints: readonly string[]): ChildProcess {
  const bind = `127.0.0.1:${port} ssl crt both.pem ca-file clients.pem verify required alpn h2`;
  return startHaproxy({ dir, bind, check: '/health', endpoints });
}

async function survives(options: ClusterOptions): Promise<void> {
  const cluster = await Cluster.start({ ...options, electionMs: 1000, peerProxies: true, flags: ['--bcrypt-cost=4'] });
  onTestFinished(() => cluster.dispose());
  const { dir } = cluster;
  for (const [name, { memberId }] of await cluster.statuses(30_000)) cluster.net?.introduce(name, memberId);
  // The first member, which HAProxy prefers, will be cut off.
  await using admin = new KeelClient({
    endpoints: cluster.endpoints.slice(1),
    auth: { name: 'root', password: 'root' },
  });
  for (const name of ['root', 'app']) {
    await admin.auth.userAdd(name, name);
    await admin.auth.roleAdd(name);
    await admin.auth.userGrantRole(name, name);
  }
  await admin.auth.roleGrantPermission('app', 'readwrite', 'app/', { prefix: true });
  await admin.auth.enable();
  writeFileSync(join(dir, 'password'), 'app');

  const server = Authority.make('servers', dir).issue('server', { commonName: 'server', hosts: ['store.example'] });
  writeFileSync(join(dir, 'both.pem'), Buffer.concat([readFileSync(server.cert), readFileSync(server.key)]));
  const certify = (name: string) => {
    const authority = Authority.make(name, join(dir, name));
    const { cert, key } = authority.issue('app', { commonName: 'app' });
    copyFileSync(authority.caFile, join(dir, 'clients.pem'));
    copyFileSync(cert, join(dir, 'app.pem'));
    copyFileSync(key, join(dir, 'app.key'));
  };
  certify('old');
  const [port] = (await freePorts(1)) as [number];
  const haproxy = startWithTls(dir, port, cluster.endpoints);

  const lines: { name: string; text: string; at: number }[] = [];
  const said = (pattern: RegExp) => lines.filter(({ text }) => pattern.test(text));
  const troubles = () => said(/^trouble/).map(({ name, text }) => `${name} has ${text}`);
  const running = new Map<string, ChildProcess>();
  const launch = (name: string) => {
    const program = join(REPO_ROOT, 'test', 'client', 'application.mjs');
    const child = start(process.execPath, [program, name, `https://127.0.0.1:${port}`], dir);
    const hear = (prefix: string) => (text: string) => lines.push({ name, text: prefix + text, at: performance.now() });
    createInterface({ input: child.stdout! }).on('line', hear(''));
    createInterface({ input: child.stderr! }).on('line', hear('trouble: '));
    running.set(name, child);
  };
  /** Waits until each process has counted again, is registered, and has seen a new setting. */
  const allWork = async (step: string) => {
    const names = [...running.keys()].sort();
    const before = lines.length;
    const sayers = (pattern: RegExp) =>
      [...new Set(lines.slice(before).flatMap((one) => (pattern.test(one.text) ? [one.name] : [])))].sort();
    await expect.poll(() => [sayers(/^counts/), troubles()]).toEqual([names, []]);
    await admin.put('app/settings/step', step);
    await expect.poll(() => sayers(new RegExp(`^sees step=${step}$`))).toEqual(names);
    expect(await keysOf(admin.namespace('app/up/'))).toEqual(names);
  };

  for (const name of ['a', 'b']) launch(name);
  await allWork('start');

  const vacancies: number[] = [];
  for (const name of ['c', 'd']) {
    await expect.poll(() => keysOf(admin, 'app/leader/')).toHaveLength(2);
    await expect.poll(() => said(/^leads/)).toHaveLength(vacancies.length + 1);
    const leader = said(/^leads/).at(-1)?.name as string;
    const child = running.get(leader) as ChildProcess;
    running.delete(leader);
    const stoppedAt = performance.now();
    child.kill('SIGTERM');
    expect(await once(child, 'exit')).toEqual([0, null]);
    // The successor waits for no lease: it is first in the queue when the process has ended.
    expect(`${(await admin.leader('app/leader'))?.value}`).toBe([...running.keys()][0]);
    launch(name);
    await allWork(`restart-${name}`);
    vacancies.push(Math.round((said(/^leads/).at(-1)?.at as number) - stoppedAt));
  }
  console.log(`the leadership was vacant for ${vacancies.join(' ms and ')} ms`);
  const leader = await admin.leader('app/leader');

  for (const name of ['m2', 'm3']) cluster.net?.hold('m1', name);
  const health = () => fetch(`http://${cluster.endpoints[0]}/health`).then(({ status }) => status);
  await expect.poll(health).toBe(503);
  await allWork('cut');
  cluster.net?.heal();

  // The store gets the new password first. The new HAProxy refuses the old certificate.
  await admin.auth.userChangePassword('app', 'new');
  certify('new');
  haproxy.kill('SIGKILL');
  await once(haproxy, 'exit');
  startWithTls(dir, port, cluster.endpoints.slice(1));
  await admin.put('app/settings/step', 'before the new password');
  writeFileSync(join(dir, 'password'), 'new');
  await allWork('secrets');

  expect([await admin.leader('app/leader'), said(/^leads/).length, troubles()]).toEqual([leader, 3, []]);
  const counts = said(/^counts/).map(({ text }) => text);
  expect(new Set(counts).size).toBe(counts.length);
}

const title = 'an application behind HAProxy survives its rolling restart, a cut-off member and new secrets';
const timeout = 300_000;

test(`${title}, on Keel`, { ...needs('haproxy'), timeout }, () => survives({ kind: 'keel' }));

test(`${title}, on etcd 3.7`, { ...needs('haproxy', 'etcd-3.7'), timeout }, () =>
  survives({ kind: 'etcd', etcd: 'etcd-3.7' }),
);
