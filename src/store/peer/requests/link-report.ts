/** The mean round trip of a link, as two bounds. */
export interface RoundTrip {
  /** The round trip as it was measured. */
  readonly highMs: number;
  /** The part of it that neither load nor a single hiccup can explain. */
  readonly lowMs: number;
}

/** A link as one of its ends has measured it. */
export interface MeasuredLink extends RoundTrip {
  /** The decimal ID of the other end. */
  readonly id: string;
  /** The mean delay that this end's own queue may have caused. `lowMs` leaves it out already. */
  readonly queueMs: number;
  /** The shortest ping of this end. It rises only when the link has been much slower for a day. */
  readonly baselineMs: number;
}

/** Response to the peer request `measure-links`. */
export interface LinkReport {
  /** False while the member is starting, stopping, in quarantine, on trial, or missing from its --members-file. */
  readonly mayLead: boolean;
  /** Whether the members exchange so much data that a leader could fill a thin uplink with it. */
  readonly sendsBulk: boolean;
  /** The time in which the member would sync a vote, or Infinity. */
  readonly voteMs: number;
  /** The links to the voters that answered. */
  readonly links: readonly MeasuredLink[];
}

export function isLinkReport(body: unknown): body is LinkReport {
  const { links, voteMs } = (body ?? {}) as LinkReport;
  return (
    typeof voteMs === 'number' &&
    Array.isArray(links) &&
    links.every((link) => Number.isFinite(link?.highMs) && Number.isFinite(link.lowMs))
  );
}
