import { execFile } from 'node:child_process';
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../support/network/ports.js';
import { KEEL_PROGRAM, REPO_ROOT } from '../../support/programs/binaries.js';
import { Members } from '../../support/servers/members.js';
import { until } from '../../support/time/until.js';
import { extended } from '../../support/vitest/tiers.js';

const run = promisify(execFile);

function useMembers(): Members {
  const members = new Members();
  onTestFinished(() => members.dispose());
  return members;
}

/** Starts a collector that accepts connections, and never reads or answers. */
async function hangingCollector(): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer({ pauseOnConnect: true }, (socket) => sockets.push(socket)).listen(0, '127.0.0.1');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.for([
  ['is down', async () => `127.0.0.1:${(await freePorts(1))[0]}`],
  ['hangs', hangingCollector],
] as const)(
  'a collector that %s holds up no call and no exit, and costs bounded memory',
  extended,
  async ([, start]) => {
    const program = join(REPO_ROOT, 'test', 'testdata', 'traced-member.mjs');
    const index = pathToFileURL(join(REPO_ROOT, 'dist', 'index.js')).href;
    const args = ['--expose-gc', program, index, useMembers().path('data'), await start()];
    const { stdout, stderr } = await run(process.execPath, args);
    const { growth, isRegistered } = JSON.parse(stdout);
    // The spans of the measured calls would take more than 30 MB.
    expect(growth).toBeLessThan(5e6);
    expect(isRegistered).toBe(false);
    expect(stderr.match(/spans are dropped/g)).toHaveLength(1);
  },
);

test('a stop does not wait for the timeout of an export', async () => {
  const members = useMembers();
  const keel = await members.start({ distributedTracing: { address: await hangingCollector(), samplingRate: 1e6 } });
  await keel.ready;
  await (await fetch(`${keel.clientUrls[0]}/v3/kv/range`, { method: 'POST', body: '{"key":"YQ=="}' })).text();
  await keel.stop();
  const dropped = () => members.log.filter(({ msg }) => msg.startsWith('spans are dropped'));
  expect(dropped()).toEqual([]);
});

test.each([
  [{ samplingRate: -1 }, 'tracing sampling rate must be positive'],
  [{ samplingRate: 1_000_001 }, 'tracing sampling rate must be less than 1000000'],
])('tracing with %j is refused', async (distributedTracing, text) => {
  await expect(useMembers().start({ distributedTracing })).rejects.toThrow(text);
});

test.each(['', '127.0.0.1:port', 'unix:'])(
  'with the tracing address %j, a member warns and starts',
  async (address) => {
    const members = useMembers();
    await (await members.start({ distributedTracing: { address } })).ready;
    const warning = members.log.find(({ msg }) => msg.startsWith('tracing is off'));
    expect(warning?.fields.error).toContain('--distributed-tracing-address must be host:port');
  },
);

test('without the optional packages a member starts, and the flag says what to install', extended, async () => {
  const hooks = `export const resolve = (name, context, next) => next(name.replace('@opentelemetry/', '@absent/'), context);`;
  const register = `import { register } from 'node:module'; register(${JSON.stringify(moduleOf(hooks))});`;
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const args = [
    ...['--import', moduleOf(register), KEEL_PROGRAM, 'server', `--data-dir=${useMembers().path('data')}`],
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`],
  ];
  await expect(run(process.execPath, [...args, '--enable-distributed-tracing'])).rejects.toMatchObject({
    stderr: expect.stringMatching(/tracing needs the optional package .* npm install @opentelemetry\/api .*sdk-trace/),
  });
  const member = execFile(process.execPath, args);
  onTestFinished(() => void member.kill('SIGKILL'));
  await until(
    () =>
      fetch(`${client}/health`).then(
        ({ ok }) => ok,
        () => false,
      ),
    'a healthy member',
  );
  member.kill();
  await once(member, 'exit');
});

function moduleOf(source: string): string {
  return `data:text/javascript,${encodeURIComponent(source)}`;
}
