import { LoadConnection } from '../src/tools/bench/connection.js';
import { delay, newCall } from '../test/support/load/drive.js';
import { PUT, putMessage } from '../test/support/load/requests.js';
import type { Metrics } from './metrics.js';
import { amountOf } from './metrics.js';
import type { System } from './system.js';

const EVERY_MS = 5;
const PATIENCE_MS = 20_000;

/**
 * Kills the leader and puts to both members that are left, a put to each every 5 ms, until one is acknowledged that was
 * sent after the kill. The member is started again and caught up before the next.
 */
export async function killLeader(system: System): Promise<Metrics> {
  await system.settle();
  const ms = await once(system);
  await system.cluster.restart(system.leaderName);
  await system.settle();
  // The member that has returned must have heard from the leader for a whole election timeout, as the others have.
  await delay(1000);
  return amountOf(ms, 'ms', '');
}

async function once(system: System): Promise<number> {
  const connections = system.followerPorts.map((port) => new LoadConnection('127.0.0.1', port));
  const message = putMessage(Buffer.from('bench-takeover'), Buffer.alloc(256, 'x'));
  for (const connection of connections) connection.onError = () => {};
  await delay(200);
  let began = 0;
  let acked = 0;
  for (const connection of connections) {
    connection.onEnd = (call) => {
      if (!call.failed && acked === 0 && call.at > 0) acked = performance.now();
    };
  }
  const gone = system.cluster.kill9(system.leaderName);
  began = performance.now();
  await gone;
  while (acked === 0 && performance.now() - began < PATIENCE_MS) {
    for (const connection of connections) connection.call(PUT, message, { ...newCall(), at: performance.now() });
    await delay(EVERY_MS);
  }
  for (const connection of connections) connection.close();
  if (acked === 0) throw new Error(`no put was acknowledged within ${PATIENCE_MS} ms of the kill`);
  return acked - began;
}
