/**
 * Tells two recoveries of one cluster apart. Two restores of one file with one token have the same cluster ID and member IDs, and so
 * have two forced starts from copies of one data directory. Their logs have different entries under the same index and term, which
 * raft cannot notice.
 *
 * So each recovery gives the data directory a random stamp. Members send all stamps that they know in each hello, and remember the stamps
 * that they receive. Two majorities always share a member, so two recoveries that have both served disagree on some member's stamp.
 */

/** A member's ID and the stamp of its data directory, both in hexadecimal. */
export type Stamp = readonly [member: string, stamp: string];

/** Bounds the number of stamps that a peer can make this member store. No cluster has this many members. */
const STAMPS_MAX = 64;

export function isStamp(value: unknown): value is Stamp {
  const isHex = (text: unknown): boolean => typeof text === 'string' && /^[0-9a-f]{1,16}$/.test(text);
  return Array.isArray(value) && value.length === 2 && value.every(isHex);
}

export class Lineage {
  readonly #stamps: Map<string, string>;
  readonly #save: (stamps: readonly Stamp[]) => void;

  /** @param save stores the stamps durably */
  constructor(stamps: readonly Stamp[], save: (stamps: readonly Stamp[]) => void) {
    this.#stamps = new Map(stamps);
    this.#save = save;
  }

  get stamps(): Stamp[] {
    return [...this.#stamps];
  }

  /** @returns the IDs of the members for which a peer knows another stamp */
  disputed(heard: readonly Stamp[]): string[] {
    const differs = ([member, stamp]: Stamp): boolean => (this.#stamps.get(member) ?? stamp) !== stamp;
    return heard.filter(differs).map(([member]) => member);
  }

  /** Remembers the stamps of a peer that was accepted. */
  learn(heard: readonly Stamp[]): void {
    const unknown = heard.filter(([member]) => !this.#stamps.has(member));
    if (unknown.length === 0 || this.#stamps.size + unknown.length > STAMPS_MAX) return;
    for (const [member, stamp] of unknown) this.#stamps.set(member, stamp);
    this.#save(this.stamps);
  }
}
