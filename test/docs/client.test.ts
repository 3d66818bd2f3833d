// @module-tag extended
/** The programs of docs/store/client.md, compiled as a project that has installed the package compiles them, and run. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import type { RunningMember } from '../../src/index.js';
import { nullLogger, startMember } from '../../src/index.js';
import { REPO_ROOT, reportIfMissing } from '../support/binaries.js';
import { Authority } from '../support/certificates.js';
import { blocksOf } from '../support/docs.js';

const run = promisify(execFile);
const lacking = reportIfMissing('the programs of docs/store/client.md', 'keel');
const dir = mkdtempSync(join(tmpdir(), 'keel-client-page-'));
const running: RunningMember[] = [];
afterAll(async () => {
  await Promise.all(running.map((member) => member.stop()));
  rmSync(dir, { recursive: true, force: true });
});

test.skipIf(lacking)('the programs of docs/store/client.md compile, run, and print what the page says', async () => {
  const blocks = blocksOf('docs/store/client.md');
  const programs = blocks.filter(({ language }) => language === 'ts').map(({ text }) => text);
  const ports = { ...(await plainMember()), ...(await secureMember()) };
  const page = programs.join('\n');
  writeFileSync(
    join(dir, 'page.ts'),
    page.replaceAll(/127\.0\.0\.1:\d+/g, (url) => ports[url] ?? `no member at ${url}`),
  );

  writeFileSync(join(dir, 'package.json'), '{"type":"module"}');
  mkdirSync(join(dir, 'node_modules'));
  symlinkSync(REPO_ROOT, join(dir, 'node_modules', 'keel'));
  for (const name of ['@types', 'valibot']) {
    symlinkSync(join(REPO_ROOT, 'node_modules', name), join(dir, 'node_modules', name));
  }
  const tsc = join(REPO_ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
  const options = '--strict --target es2022 --types node --module node16 --ignoreConfig page.ts';
  const compiled = run(process.execPath, [tsc, ...options.split(' ')], { cwd: dir });
  await compiled.catch((err: { stdout: string }) => expect(err.stdout).toBe(''));

  const { stdout } = await run(process.execPath, ['page.js'], { cwd: dir });
  const told = blocks.filter(({ language }) => language === 'text').map(({ text }) => text);
  expect(stdout.trim()).toBe(told.join('\n'));
});

/** Three addresses of one member stand for the page's three members. */
async function plainMember(): Promise<Record<string, string>> {
  const listenClientUrls = Array.from({ length: 3 }, () => 'http://127.0.0.1:0');
  const config = { dataDir: join(dir, 'plain'), listenPeerUrls: [] };
  const member = await startMember({ config, listenClientUrls, logger: nullLogger });
  running.push(member);
  const [first, second, third] = member.clientUrls.map((url) => new URL(url).host);
  return { '127.0.0.1:2379': first!, '127.0.0.1:22379': second!, '127.0.0.1:32379': third! };
}

/** Starts a member that requires client certificates and alice's password. */
async function secureMember(): Promise<Record<string, string>> {
  const authority = Authority.make('ca', dir);
  const server = authority.issue('server', { commonName: 'server', hosts: ['127.0.0.1'] });
  authority.issue('alice', { commonName: 'alice' });
  const member = await startMember({
    config: { dataDir: join(dir, 'secure'), listenPeerUrls: [], bcryptCost: 4 },
    listenClientUrls: ['https://127.0.0.1:0'],
    clientTls: { certFile: server.cert, keyFile: server.key, trustedCaFile: authority.caFile },
    logger: nullLogger,
  });
  running.push(member);
  const admin = new KeelClient({ endpoints: 'local', dialer: member.dialer });
  await admin.auth.userAdd('root', 'secret');
  await admin.auth.roleAdd('app');
  await admin.auth.roleGrantPermission('app', 'readwrite', 'app/', { prefix: true });
  await admin.auth.userAdd('alice', 'wonder');
  await admin.auth.userGrantRole('alice', 'app');
  await admin.auth.userGrantRole('root', 'root').catch(() => {});
  await admin.auth.enable();
  await admin.close();
  return { '127.0.0.1:42379': new URL(member.clientUrls[0]!).host };
}
