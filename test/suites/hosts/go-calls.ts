import { GoClient } from '../../support/clients/go-client.js';
import { sleep } from '../../support/servers/member-process.js';
import type { Scene } from './faults.js';
import { hostOf } from './network.js';

const SETTLE_MS = 6000;
const CALLS = 150;
const CALL_EVERY_MS = 40;
const TIMEOUT_MS = 5000;
const WATCHES = 9;

/** Cuts a follower off from its peers, and counts what fails for a Go client that has all three endpoints. */
export async function cutOffUnderGoClient({ network, leader, follower, sound, level, goClient }: Scene) {
  const endpoints = [leader, follower, sound].map(({ endpoint }) => endpoint);
  const client = new GoClient(goClient, endpoints);
  await client.connected();
  const watches: string[][] = [];
  for (let i = 0; i < WATCHES; i++) watches.push(await client.run({ op: 'watch', key: 'go' }));

  await network.unplug(hostOf(follower));
  await sleep(SETTLE_MS);
  const calls: Promise<string[]>[] = [];
  for (let i = 0; i < CALLS; i++) {
    calls.push(client.run({ op: i % 2 === 0 ? 'put' : 'get', key: 'go', value: 'new', timeoutMs: TIMEOUT_MS }));
    await sleep(CALL_EVERY_MS);
  }
  const failedCalls = (await Promise.all(calls)).filter(([result]) => result !== 'ok').length;
  const silentWatches = watches.filter((results) => !results.includes('new')).length;
  client.close();
  await network.plug(hostOf(follower));
  return { calls: CALLS, failedCalls, silentWatches, levelMs: await level(follower) };
}
