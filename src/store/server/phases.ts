/** A part of a call's duration. The times are ms on the monotonic clock. */
export interface Phase {
  readonly name: 'wait_for_leader' | 'wait_for_quorum' | 'apply' | 'wait_for_read_index' | 'read';
  readonly start: number;
  readonly end: number;
}

/** The time of a phase that has not begun. */
export const NOT_YET = -1;

/**
 * Records when the phases of a call began, for its trace and for the warning about a slow call. A phase lasts until the next one begins.
 * The member fills in times that it has taken anyway, most of them once for a whole batch, so a call costs no further look at the clock.
 */
export class Phases {
  /** The write was queued. */
  queuedAt = NOT_YET;
  /** The write was handed to a leader. If that leader has lost it, the time until the next attempt counts as a wait for a leader. */
  submittedAt = NOT_YET;
  /** This member learned that a quorum has the write. */
  committedAt = NOT_YET;
  /** The read began to wait for a read index, and for this member to apply the entries up to it. */
  readIndexAt = NOT_YET;
  /** The read from the store began. */
  readAt = NOT_YET;

  /** Lists the phases that have begun, in their order. @param end when the call ended */
  until(end: number): Phase[] {
    const starts: [Phase['name'], number][] = [
      ['wait_for_leader', this.queuedAt],
      ['wait_for_quorum', this.submittedAt],
      ['apply', this.committedAt],
      ['wait_for_read_index', this.readIndexAt],
      ['read', this.readAt],
    ];
    const begun = starts.filter(([, start]) => start !== NOT_YET);
    return begun.map(([name, start], i) => ({ name, start, end: begun[i + 1]?.[1] ?? end }));
  }
}
