/** Turns samples of a cluster into spans on a time axis. Times are in ms. Nothing here knows the browser or a clock. */

/**
 * A `stale` member believes that it leads, although a later term has a leader. A `silent` member does not answer, and the
 * browser does not let the page call a `blocked` member.
 */
export type Role = 'leader' | 'follower' | 'learner' | 'stale' | 'leaderless' | 'silent' | 'unstarted' | 'blocked';

export interface MemberState {
  readonly role: Role;
  /** Null if the member gave no status. */
  readonly term: number | null;
}

export interface Sample {
  readonly at: number;
  /** Whether the cluster went unobserved between the previous sample and this one. */
  readonly afterGap: boolean;
  /** A member's state is null while its answer is pending. */
  readonly members: readonly { readonly id: string; readonly name: string; readonly state: MemberState | null }[];
  /** The cluster's revision, if it is known. It has a time of its own, because a late answer would distort the rate. */
  readonly revision: { readonly value: number; readonly at: number } | null;
}

export interface Interval {
  from: number;
  to: number;
}

export interface Lane {
  readonly id: string;
  readonly name: string;
  readonly isRemoved: boolean;
  readonly spans: (Interval & MemberState)[];
}

export interface Rate extends Interval {
  readonly perSecond: number;
}

const KEPT_MS = 10 * 60_000;
/** Over a shorter time, a single write would look like a spike. */
const RATE_MS_MIN = 500;

/** Appends a sample. Drops the samples that are too old, and those that lie in the future because the clock was set back. */
export function withSample(samples: readonly Sample[], sample: Sample): readonly Sample[] {
  return [...samples.filter(({ at }) => at >= sample.at - KEPT_MS && at < sample.at), sample];
}

/** A state covers the time since the member's previous state, so a timeout counts from the last answer. No span crosses a gap. */
export function lanesOf(samples: readonly Sample[]): Lane[] {
  const current = new Set(samples.at(-1)?.members.map(({ id }) => id));
  const lanes = new Map<string, Lane>();
  const coveredTo = new Map<string, number>();
  for (const { at, afterGap, members } of samples) {
    if (afterGap) coveredTo.clear();
    for (const { id, name, state } of members) {
      const spans = lanes.get(id)?.spans ?? [];
      lanes.set(id, { id, name, isRemoved: !current.has(id), spans });
      if (state === null) continue;
      const from = coveredTo.get(id) ?? at;
      const last = spans.at(-1);
      if (last?.to === from && last.role === state.role && last.term === state.term) last.to = at;
      else spans.push({ from, to: at, ...state });
      coveredTo.set(id, at);
    }
  }
  return [...lanes.values()];
}

/** Gives the mean rate between each two known revisions. There is none across a gap, or where a restore lowered the revision. */
export function ratesOf(samples: readonly Sample[]): Rate[] {
  const rates: Rate[] = [];
  let last: Sample['revision'] = null;
  for (const { afterGap, revision } of samples) {
    if (afterGap) last = null;
    if (revision === null) continue;
    const { value, at } = revision;
    if (last !== null && at - last.at < RATE_MS_MIN) continue;
    if (last !== null && value >= last.value) {
      rates.push({ from: last.at, to: at, perSecond: (1000 * (value - last.value)) / (at - last.at) });
    }
    last = revision;
  }
  return rates;
}

export function gapsOf(samples: readonly Sample[]): Interval[] {
  return samples.flatMap(({ at, afterGap }, i) => {
    const previous = samples[i - 1];
    return afterGap && previous !== undefined ? [{ from: previous.at, to: at }] : [];
  });
}
