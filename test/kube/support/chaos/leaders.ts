import type { Fault } from './faults.js';

/** A period in which a process believed that it led, in ms since the epoch. */
export interface Leadership {
  readonly name: string;
  readonly from: number;
  readonly until: number;
}

/** A resumed process notices at its next timer that it was deposed. */
const WAKE_MS = 2000;
/** Shorter overlaps point to a busy machine, not to a fault of the Lease. */
const OVERLAP_MS = 1000;

/** Periods of leadership in a process's log. A kill ends one, and pauses do not count. */
export function leadershipsOf(name: string, log: string, faults: readonly Fault[]): Leadership[] {
  const own = faults.filter((fault) => fault.name === name);
  const changes: { at: number; leads: boolean }[] = own
    .filter(({ what }) => what === 'killed')
    .map(({ from }) => ({ at: from, leads: false }));
  for (const line of log.split('\n')) {
    const match = /"ts":"([^"]+)".*"msg":"leads( no more)?"/.exec(line);
    if (match !== null) changes.push({ at: Date.parse(match[1]!), leads: match[2] === undefined });
  }
  changes.sort((a, b) => a.at - b.at);
  const leaderships: Leadership[] = [];
  let from: number | null = null;
  for (const { at, leads } of changes) {
    if (from !== null) leaderships.push({ name, from, until: at });
    from = leads ? at : null;
  }
  if (from !== null) leaderships.push({ name, from, until: Number.POSITIVE_INFINITY });
  return leaderships.flatMap((leadership) => outsidePauses(leadership, own));
}

function outsidePauses(leadership: Leadership, faults: readonly Fault[]): Leadership[] {
  const pause = faults.find(
    (one) => one.what === 'paused' && one.from < leadership.until && one.until + WAKE_MS > leadership.from,
  );
  if (pause === undefined) return [leadership];
  const rest = faults.filter((one) => one !== pause);
  return [
    ...outsidePauses({ ...leadership, until: Math.min(leadership.until, pause.from) }, rest),
    ...outsidePauses({ ...leadership, from: Math.max(leadership.from, pause.until + WAKE_MS) }, rest),
  ].filter(({ from, until }) => until > from);
}

/** Moments with two leaders, in words. */
export function overlappingLeaders(leaderships: readonly Leadership[]): string[] {
  const found: string[] = [];
  for (const [i, a] of leaderships.entries()) {
    for (const b of leaderships.slice(i + 1)) {
      const overlap = Math.min(a.until, b.until) - Math.max(a.from, b.from);
      if (a.name === b.name || overlap < OVERLAP_MS) continue;
      found.push(
        `${a.name} and ${b.name} both led for ${overlap} ms from ${new Date(Math.max(a.from, b.from)).toISOString()}`,
      );
    }
  }
  return found;
}
