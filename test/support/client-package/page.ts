/** The program of docs/store/client.md, and the members that it needs. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { KeelClient } from '../../../src/client/index.js';
import type { RunningMember } from '../../../src/index.js';
import { nullLogger, startMember } from '../../../src/index.js';
import { blocksOf } from '../docs/docs.js';
import { REPO_ROOT } from '../programs/binaries.js';
import { Authority } from '../tls/certificates.js';

/** A program that runs JavaScript files, with its flags. */
export type Runtime = readonly [string, ...string[]];

const run = promisify(execFile);

/** Joins the blocks of one language on a page of the manual. */
export function textOf(page: string, wanted: string): string {
  return blocksOf(page)
    .filter(({ language }) => language === wanted)
    .map(({ text }) => text)
    .join('\n');
}

/** Compiles a file as a project that has installed the package does. */
export async function compileIn(project: string, file: string, ...flags: string[]): Promise<void> {
  const tsc = join(REPO_ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
  const options = '--strict --target es2022 --types node --module node16 --ignoreConfig'.split(' ');
  await run(process.execPath, [tsc, ...options, ...flags, file], { cwd: project }).catch((err) => {
    throw new Error(`${file} does not compile:\n${err.stdout}${err.stderr}`);
  });
}

/** Starts a program, which must end by itself. The variables keep Deno and Bun from contacting their makers. */
export function runIn(cwd: string, [command, ...flags]: Runtime, ...args: string[]) {
  const env = { ...process.env, NO_COLOR: '1', DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
  return run(command, [...flags, ...args], { cwd, env, timeout: 180_000 });
}

/** @param library what the program imports in place of `keel/client` */
export async function compilePage(project: string, library: string): Promise<void> {
  writeFileSync(
    join(project, 'page.ts'),
    textOf('docs/store/client.md', 'ts').replace("'keel/client'", `'${library}'`),
  );
  await compileIn(project, 'page.ts');
}

/** Runs the compiled program against new members, and checks that it prints what the page says. */
export async function runPage(project: string, runtime: Runtime): Promise<void> {
  const dir = mkdtempSync(join(project, 'run-'));
  const running: RunningMember[] = [];
  try {
    const ports = { ...(await plainMember(dir, running)), ...(await secureMember(dir, running)) };
    const program = readFileSync(join(project, 'page.js'), 'utf8');
    writeFileSync(
      join(dir, 'page.js'),
      program.replaceAll(/127\.0\.0\.1:\d+/g, (url) => ports[url] ?? `no member at ${url}`),
    );
    const { stdout } = await runIn(dir, runtime, 'page.js');
    assert.equal(stdout.trim(), textOf('docs/store/client.md', 'text'));
  } finally {
    await Promise.all(running.map((member) => member.stop()));
  }
}

/** Three addresses of one member stand for the page's three members. */
async function plainMember(dir: string, running: RunningMember[]): Promise<Record<string, string>> {
  const listenClientUrls = Array.from({ length: 3 }, () => 'http://127.0.0.1:0');
  const config = { dataDir: join(dir, 'plain'), listenPeerUrls: [] };
  const member = await startMember({ config, listenClientUrls, logger: nullLogger });
  running.push(member);
  const [first, second, third] = member.clientUrls.map((url) => new URL(url).host);
  return { '127.0.0.1:2379': first!, '127.0.0.1:22379': second!, '127.0.0.1:32379': third! };
}

/** Starts a member that requires client certificates and alice's password. */
async function secureMember(dir: string, running: RunningMember[]): Promise<Record<string, string>> {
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
