// @module-tag extended
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-tls-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

function up(dataDir: string, ports: readonly number[], ...flags: string[]) {
  const member = { name: 'n1', listenClientUrls: urlOf(ports[0]), listenPeerUrls: urlOf(ports[1]) };
  const file = join(dir, `${dataDir}.json`);
  writeFileSync(file, JSON.stringify({ dataDir, members: [member] }));
  const child = spawn(process.execPath, [KEEL_PROGRAM, 'cluster', 'up', '--config', file, ...flags], { cwd: dir });
  const said = { text: '', code: null as number | null };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (said.text += chunk));
  child.on('close', (code) => {
    said.code = code;
  });
  return { child, said };
}

const urlOf = (port: number | undefined): string => `http://127.0.0.1:${port}`;

/** Whether a peer port goes on after a handshake without a certificate. */
function letsIn(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1', rejectUnauthorized: false });
    socket.on('error', () => resolve(false)).on('close', () => resolve(false));
    socket.once('secureConnect', () => socket.write('GET /members HTTP/1.1\r\nhost: x\r\n\r\n'));
    socket.once('data', () => resolve(true));
  });
}

test('keel cluster up --tls accepts only clients with the certificate in its folder, also after the next start', async () => {
  const ports = await freePorts(2);
  const pem = (name: string): Buffer => readFileSync(join(dir, 'safe', 'pki', 'etcd', name));
  for (const flags of [['--tls'], []]) {
    const { child, said } = up('safe', ports, ...flags);
    await expect.poll(() => said.text).toMatch(/keel: leader n1, term/);
    expect(said.text).toContain(`--cert ${join(dir, 'safe', 'pki', 'etcd', 'client.crt')}`);
    const endpoints = `https://127.0.0.1:${ports[0]}`;
    const ca = pem('ca.crt');
    const known = new KeelClient({ endpoints, tls: { ca, cert: pem('client.crt'), key: pem('client.key') } });
    expect((await known.put('a', 'x')).header.revision).toBeGreaterThan(1);
    await known.close();
    const stranger = new KeelClient({ endpoints, tls: { ca }, requestTimeoutMs: 500 });
    await expect(stranger.get('a')).rejects.toThrow();
    await stranger.close();
    expect(await letsIn(ports[1]!)).toBe(false);
    child.kill('SIGTERM');
    await expect.poll(() => said.code).toBe(0);
  }
});

test('keel cluster up --tls refuses a folder whose members were created without TLS', async () => {
  mkdirSync(join(dir, 'open', 'n1', 'member'), { recursive: true });
  const { said } = up('open', await freePorts(2), '--tls');
  await expect.poll(() => said.code).toBe(1);
  expect(said.text).toMatch(/^Error: --tls: .* began without TLS; begin a new one with another "dataDir"\n$/);
});
