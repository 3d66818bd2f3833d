/** What users see on the oldest Node that Keel supports, and on the older ones of Ubuntu 22.04 and 24.04. */
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { pathToFileURL } from 'node:url';
import { afterAll, describe, expect, test } from 'vitest';
import type { Program } from '../../support/programs/binaries.js';
import { findProgram, KEEL_PROGRAM, REPO_ROOT } from '../../support/programs/binaries.js';
import { runProgram } from '../../support/programs/run-program.js';
import { ctl } from '../../support/servers/cluster/etcdctl.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-older-node-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const { engines } = JSON.parse(readFileSync(join(REPO_ROOT, 'package.json'), 'utf8'));
const NEEDED = `Keel needs Node ${engines.node.replace('>=', '')} or newer, but .* is version 1\\d\\..*https://nodejs.org/\\S+`;

function run(node: Program, program: string, ...args: string[]) {
  return runProgram(findProgram(node)!, { args: [join(dirname(KEEL_PROGRAM), `${program}.js`), ...args] });
}

const refusal = { code: 1, out: '', err: expect.stringMatching(`^Error: ${NEEDED}\n$`) };

describe('on Node 12', needs('node-12'), () => {
  test.each(['keel', 'keelctl', 'keelutl'])('%s says which Node it needs, and nothing else', async (program) => {
    expect(await run('node-12', program, 'version')).toEqual(refusal);
  });
});

describe('on Node 18', needs('node-18'), () => {
  test.each([
    ['server', `--data-dir=${join(dir, 'data')}`],
    ['init', join(dir, 'cluster'), 'a=127.0.0.1'],
    ['cluster', 'up', `--config=${join(dir, 'cluster.config.json')}`],
  ])('keel %s says which Node it needs before it writes anything', async (...args) => {
    expect(await run('node-18', 'keel', ...args)).toEqual(refusal);
    expect(readdirSync(dir)).toEqual([]);
  });

  test('startMember rejects with the Node that it needs', async () => {
    const library = JSON.stringify(pathToFileURL(join(dirname(KEEL_PROGRAM), '..', 'index.js')));
    const options = JSON.stringify({ config: { dataDir: join(dir, 'data') } });
    const program = `import(${library}).then((keel) => keel.startMember(${options})).catch((err) => console.log(err.message))`;
    const { out } = await runProgram(findProgram('node-18')!, { args: ['-e', program] });
    expect(out).toMatch(new RegExp(NEEDED));
    expect(readdirSync(dir)).toEqual([]);
  });

  test('keelctl writes a key without a warning', async () => {
    await using cluster = await Cluster.start({ size: 1 });
    const result = await run('node-18', 'keelctl', `--endpoints=${cluster.endpoints}`, 'put', 'a', 'b');
    expect(result).toEqual({ code: 0, out: 'OK\n', err: '' });
  });

  test('keelctl adds the Node only as a note to an error of its own', async () => {
    expect((await run('node-18', 'keelctl', 'get')).err).toMatch(new RegExp(`Error: get command .*\nNote: ${NEEDED}`));
  });
});

describe('on Node 20.0', needs('node-20.0', 'etcdctl'), () => {
  /** Puts the old Node in the place of the one that runs the tests. */
  const wrapper = () => ['sh', '-c', 'shift; exec "$0" "$@"', findProgram('node-20.0')!];

  test('members serve TLS and passwords, and choose h2 in handshakes that overlap', async () => {
    await using cluster = await Cluster.start({ size: 2, tls: 'both', users: true, wrapper });
    expect(await ctl(cluster, 'put', 'a', 'b')).toContain('OK');

    const port = Number(cluster.first.endpoint.split(':').at(-1));
    const sockets = Array.from({ length: 10 }, () => connect(port, '127.0.0.1'));
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    // The last connection that the member accepts closes before the others shake hands.
    expect(await negotiate(connect(port, '127.0.0.1'))).toBe('h2');
    expect(await Promise.all(sockets.map(negotiate))).toEqual(sockets.map(() => 'h2'));
  });
});

/** Shakes hands, closes the connection, and returns the protocol that the server has chosen. */
async function negotiate(socket: Socket): Promise<unknown> {
  const secure = connectTls({ socket, ALPNProtocols: ['h2'], rejectUnauthorized: false });
  await once(secure, 'secureConnect');
  const { alpnProtocol } = secure;
  await once(secure.end().resume(), 'close');
  return alpnProtocol;
}
