import { parseDurationMs } from '../../base/go/duration.js';
import type { BenchOptions, Fault } from '../../tools/bench/options.js';

const FAULT = /^(kill|pause|cut|slow|slow-disk)(?:=([^:]+))?:(leader|follower)@([^+]+)(?:\+(.+))?$/;
const DELAY = '100ms';

/** @param unit that of a plain number @returns NaN if the text is no duration */
export function millisecondsOf(text: string, unit: 's' | 'ms' = 's'): number {
  const ms = parseDurationMs(/^[\d.]+$/.test(text) ? text + unit : text);
  return typeof ms === 'string' ? Number.NaN : ms;
}

export function parseFault(text: string): Fault {
  const [, kind, by, role, at = '', length] = FAULT.exec(text) ?? [];
  const atMs = millisecondsOf(at);
  const forMs = length === undefined ? null : millisecondsOf(length);
  const byMs = millisecondsOf(by ?? DELAY, 'ms');
  if (
    atMs >= 0 &&
    (forMs ?? 1) > 0 &&
    byMs > 0 &&
    Number.isInteger(byMs) &&
    (by === undefined || kind!.startsWith('slow'))
  )
    return { text, kind: kind as Fault['kind'], role: role as Fault['role'], atMs, forMs, byMs };
  throw new Error(
    `--fault ${text}: write kill:leader@3s, pause:follower@2s+4s, cut:leader@3s, slow=50ms:leader@3s or so`,
  );
}

const isSignal = ({ kind }: Fault): boolean => kind === 'kill' || kind === 'pause';

/** @throws if a fault could not take place as it is written */
export function checkFaults({ load, target, etcd, members }: BenchOptions): void {
  if (load.work === 'kubernetes') return;
  const endOf = ({ atMs, forMs }: Fault): number => atMs + (forMs ?? Infinity);
  for (const fault of load.faults) {
    const { text, kind, role, atMs } = fault;
    const refusal = (why: string): Error => new Error(`--fault ${text}: ${why}`);
    if (target !== null)
      throw refusal('faults act only on members that the benchmark has started; leave out --endpoints');
    if (etcd !== undefined && !isSignal(fault))
      throw refusal("etcd's members can only be killed or paused; leave out --etcd");
    if (atMs >= load.durationMs)
      throw refusal(`the run ends after ${load.durationMs / 1000} s; use a longer --duration`);
    if (members === 1 && (role === 'follower' || kind === 'cut' || kind === 'slow'))
      throw refusal('a single member has no peers; use more --members');
    // The members can only be healed of all cuts and delays at once.
    const outlasting = load.faults.find(
      (other) => !isSignal(other) && other.atMs <= endOf(fault) && endOf(fault) < endOf(other),
    );
    if (!isSignal(fault) && outlasting)
      throw refusal(`its end would also end ${outlasting.text}; let it end before that begins`);
  }
}
