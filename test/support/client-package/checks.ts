/** The checks of `npm run suite -- package` for the small package. Each throws if it fails. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, cpSync, lstatSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../programs/binaries.js';
import { withCluster } from '../servers/cluster.js';
import { Authority } from '../tls/certificates.js';
import type { Runtime } from './page.js';
import { compileIn, compilePage, runIn, runPage } from './page.js';

const BYTES_MAX = 12_000_000;

const dependenciesOf = (dir: string) =>
  Object.keys(JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8')).dependencies);
const nameIn = (project: string) => dependenciesOf(project).find((name) => name !== 'keel') as string;

function copyProgram(project: string, name: string, copy = name): void {
  const text = readFileSync(join(REPO_ROOT, 'test', 'testdata', 'client-package', name), 'utf8');
  writeFileSync(join(project, copy), text.replaceAll('small-package', nameIn(project)));
}

/** @param project has installed the small package, and nothing else */
export async function checkAlone(project: string, runtimes: readonly Runtime[]): Promise<void> {
  const name = nameIn(project);
  const modules = join(project, 'node_modules');
  assert.deepEqual(dependenciesOf(join(modules, name)), ['@grpc/grpc-js']);
  const paths = readdirSync(modules, { recursive: true, encoding: 'utf8' });
  assert.deepEqual(
    paths.filter((path) => /\.(node|gyp)$/.test(path)),
    [],
  );
  const files = paths.map((path) => lstatSync(join(modules, path))).filter((entry) => entry.isFile());
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  console.log(`${name} installs ${(bytes / 1e6).toFixed(1)} MB`);
  assert.ok(bytes <= BYTES_MAX, `${name} may install at most ${BYTES_MAX} bytes`);

  // The manual's program validates its values with Valibot.
  cpSync(join(REPO_ROOT, 'node_modules', 'valibot'), join(modules, 'valibot'), { recursive: true });
  await compilePage(project, name);
  for (const runtime of runtimes) {
    await runPage(project, runtime);
    console.log(`${name} runs the manual's program on ${runtime[0]}`);
  }
  await checkFailover(project, runtimes);
  console.log(`${name} fails over with TLS on each of these runtimes`);
}

async function checkFailover(project: string, runtimes: readonly Runtime[]): Promise<void> {
  copyProgram(project, 'failover.mjs');
  const issuer = Authority.make('root', project).authority('intermediate');
  Authority.make('stranger', join(project, 'stranger'));
  const certificate = issuer.issue('member', { commonName: 'member', hosts: ['127.0.0.1'] });
  appendFileSync(certificate.cert, readFileSync(issuer.caFile));
  await withCluster({ kind: 'keel', certificate }, async (cluster) => {
    const leader = await cluster.leader();
    const endpoints = [...new Set([leader, ...cluster.names])].map(
      (name) => `https://${cluster.member(name).tlsEndpoint}`,
    );
    const programs = runtimes.map((runtime) => runIn(project, runtime, 'failover.mjs', ...endpoints));
    try {
      await Promise.all(programs.map((program) => Promise.race([program, once(program.child.stdout!, 'data')])));
      await cluster.kill9(leader);
      for (const { stdout, stderr } of await Promise.all(programs)) assert.equal(stdout + stderr, 'holding\ndone\n');
    } finally {
      for (const { child } of programs) child.kill();
    }
  });
}

/** @param project has installed both packages */
export async function checkBesideKeel(project: string): Promise<void> {
  copyProgram(project, 'both.mts.txt', 'both.mts');
  await compileIn(project, 'both.mts');
  await runIn(project, [process.execPath], 'both.mjs');
  console.log(`${nameIn(project)} and keel accept each other's errors, clients and guards`);
}

/** @param modules the node_modules that has Jest */
export async function checkUnderJest(project: string, modules: string, nodes: readonly string[]): Promise<void> {
  const service = join(project, 'service');
  mkdirSync(service);
  writeFileSync(join(service, 'package.json'), '{}');
  copyProgram(project, 'jest.cjs', join('service', 'service.test.js'));
  const jest = [join(modules, 'jest', 'bin', 'jest.js'), '--testTimeout=100000', '--cacheDirectory=../jest-cache'];
  await withCluster({ kind: 'keel', size: 1 }, async ({ endpoints }) => {
    writeFileSync(join(service, 'endpoints.json'), JSON.stringify(endpoints));
    for (const node of nodes) await runIn(service, [node], ...jest);
  });
  console.log(`${nameIn(project)} works under Jest without settings`);
}
