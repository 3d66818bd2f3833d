// @module-tag extended
/** The client behind `etcd grpc-proxy`, which supports no progress requests. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { BACKGROUND_PROGRESS_MS } from '../../src/client/core/background-progress.js';
import { KeelClient } from '../../src/client/index.js';
import { useMembers } from '../store/embed/members.js';
import { freePorts } from '../support/network/ports.js';
import { findProgram } from '../support/programs/binaries.js';
import { untilPasses } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const { path, start } = useMembers();

for (const program of ['etcd-3.4', 'etcd', 'etcd-3.7'] as const) {
  test(`a quiet watch neither crashes the proxy of ${program} nor fills its log (W5)`, needs(program), async () => {
    const member = await start('a');
    await member.ready;
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const flags = [`--endpoints=${new URL(member.clientUrls[0]!).host}`, `--listen-addr=${address}`];
    const proxy = spawn(findProgram(program)!, ['grpc-proxy', 'start', ...flags], { cwd: path() });
    const ended = once(proxy, 'exit');
    onTestFinished(async () => void (proxy.kill('SIGKILL') && (await ended)));
    let log = '';
    proxy.stderr.on('data', (chunk) => (log += chunk));
    await using client = new KeelClient({ endpoints: address });
    await untilPasses(() => client.get('quiet'));

    const watch = client.watch('quiet');
    await watch.created();
    await sleep(1.5 * BACKGROUND_PROGRESS_MS);

    expect(log).not.toMatch(/panic|"level":"error"/);
    await client.put('quiet', 'no more');
    expect((await watch[Symbol.asyncIterator]().next()).value?.events).toHaveLength(1);
  });
}
