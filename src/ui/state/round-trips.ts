import { signal } from '@preact/signals';
import { metricsOf } from '../api/call.js';
import { readBackup } from './backup.js';
import { readDegraded } from './degraded.js';
import { leaderId, members } from './members.js';
import { whileVisible } from './while-visible.js';

/** Mean of the last round trips from the leader to each other member, ms, by the member's id. */
export const roundTrips = signal<ReadonlyMap<string, number>>(new Map());

const POLL_MS = 5000;
const HISTOGRAM = /^etcd_network_peer_round_trip_time_seconds_(sum|count)\{To="([0-9a-f]+)"\} (\S+)$/gm;
const DISCONNECTED = /^etcd_network_active_peers\{.*Remote="([0-9a-f]+)"\} 0$/gm;

interface Totals {
  seconds: number;
  count: number;
}

/** By leader and member. */
let before = new Map<string, Totals>();

export function followRoundTrips(): void {
  leaderId.subscribe(() => void poll());
  whileVisible(POLL_MS, poll);
}

async function poll(): Promise<void> {
  const leader = members.value.find(({ id }) => id === leaderId.value);
  if (leader === undefined) return;
  const now = new Map<string, Totals>();
  const means = new Map<string, number>();
  const metrics = await metricsOf(leader.origin);
  readBackup(metrics);
  readDegraded(metrics);
  for (const [, part, to, value] of metrics.matchAll(HISTOGRAM)) {
    const id = String(BigInt(`0x${to}`));
    const totals = now.get(`${leader.id} ${id}`) ?? { seconds: 0, count: 0 };
    now.set(`${leader.id} ${id}`, totals);
    if (part === 'sum') totals.seconds = Number(value);
    else totals.count = Number(value);
    const { seconds, count } = before.get(`${leader.id} ${id}`) ?? { seconds: 0, count: 0 };
    const mean = (1000 * (totals.seconds - seconds)) / (totals.count - count);
    const last = roundTrips.value.get(id);
    // None may have been made since the last look.
    if (Number.isFinite(mean)) means.set(id, mean);
    else if (last !== undefined) means.set(id, last);
  }
  for (const [, remote] of metrics.matchAll(DISCONNECTED)) means.delete(String(BigInt(`0x${remote}`)));
  before = now;
  roundTrips.value = means;
}
