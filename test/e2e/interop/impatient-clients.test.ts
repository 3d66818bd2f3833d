// @module-tag extended
/**
 * Real gRPC stacks give up calls beside a watch. Each program takes an endpoint, a number of rounds, and a CA file for TLS. It
 * watches the key `a` on a plain stream, which nothing resumes. In each round it cancels calls, lets deadlines of microseconds pass,
 * and closes another watch in mid-stream. Then it writes `a`, and the first watch must have the event.
 */
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cacheFolder, isAtHand, PROGRAMS } from '../../suites/clients/programs.js';
import { findProgram, kindUnderTest, REPO_ROOT } from '../../support/programs/binaries.js';
import { Cluster } from '../../support/servers/cluster.js';
import { Authority } from '../../support/tls/certificates.js';
import { TESTS_ALL } from '../../support/vitest/slow.js';
import { needs, skipFor } from '../../support/vitest/tiers.js';

const ROUNDS = TESTS_ALL ? 1000 : 50;
const source = (file: string) => join(REPO_ROOT, 'test', 'suites', 'clients', 'impatient', file);
const installed = (...path: string[]) => join(cacheFolder(), ...path);

function needsInstalled(name: string) {
  const isThere = PROGRAMS.some((program) => program.name === name && isAtHand(program, cacheFolder()));
  return skipFor(!isThere && `npm run suite -- clients installs the client for ${name}`);
}

const STACKS = [
  {
    name: 'grpc-java',
    options: needs('java', 'grpc-java'),
    command: [findProgram('java'), '-cp', `${findProgram('grpc-java')}/*`, source('Impatient.java')],
  },
  { name: 'grpc-js', options: {}, command: [process.execPath, source('impatient.mjs')] },
  {
    name: 'gRPC for Go',
    options: needsInstalled('go'),
    command: ['go', 'run', '-C', installed('go'), source('impatient.go')],
  },
  {
    name: 'grpcio',
    options: needsInstalled('python'),
    command: [installed('python', 'venv', 'bin', 'python'), source('impatient.py')],
  },
  {
    name: 'gRPC for Ruby',
    options: skipFor(spawnSync('ruby', ['-rgrpc', '-e', '']).status !== 0 && "Debian's ruby-grpc is not installed"),
    command: ['ruby', source('impatient.rb')],
  },
];

let authority: Authority;
let cluster: Cluster;

beforeAll(async () => {
  authority = Authority.make();
  const certificate = authority.issue('server', { commonName: 'server', hosts: ['localhost'] });
  cluster = await Cluster.start({ kind: kindUnderTest(), size: 1, certificate });
});
afterAll(async () => {
  await cluster?.dispose();
  authority.remove();
});

for (const { name, options, command } of STACKS) {
  test.for(['TCP', 'TLS'])(
    `${name} keeps its watch over %s while it gives up other calls`,
    options,
    async (over, { signal }) => {
      const { endpoint, tlsEndpoint } = cluster.first;
      const rounds = String(ROUNDS);
      const args =
        over === 'TCP'
          ? [endpoint, rounds]
          : [tlsEndpoint!.replace('127.0.0.1', 'localhost'), rounds, authority.caFile];
      const [program, ...first] = command as [string, ...string[]];
      const { stdout } = await promisify(execFile)(program, [...first, ...args], { signal });
      expect(stdout).toBe('the watch had every event\n');
    },
  );
}
