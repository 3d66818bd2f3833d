import { crc32c } from '../../../base/util/bytes/crc32c.js';
import type { Rule } from '../../history/rules.js';
import { contrast } from '../../history/words.js';

/** Fields of an entry that are checked. */
export interface LoggedEntry {
  readonly index: number;
  readonly term: number;
  readonly type: number;
  readonly data: Buffer;
}

/** The part of raft's log that is checked. */
export interface LogView {
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Returns the term of an entry; -1 if it is not in the log, or no longer. */
  term(index: number): number;
}

/** An entry as the first log with this index and term had it. */
interface Known {
  readonly term: number;
  /** Term of the entry before; -1 if unknown. */
  before: number;
  /** Checksum of type and data; -1 if unknown. */
  sum: number;
  readonly by: string;
}

/** @param index the position in the log that the violation concerns */
type Report = (rule: Rule, message: string, index?: number) => void;

interface Leader {
  readonly term: number;
  readonly log: LogView;
}

/**
 * Checks the logs entry by entry as members append them, committed or not (Raft paper, figure 3):
 *
 *   I2  log matching: if two logs have an entry of the same index and term, it and all before it are equal. Each entry
 *       and the term before it are compared with the first seen of that index and term; the rest is induction.
 *   I3  leader completeness: an entry that was committed in a term is in the log of every leader of a later one.
 *       Checked for each new leader, and for current leaders when an earlier term commits late.
 */
export class LogWatch {
  readonly #report: Report;
  /** Known entries by index, one for each term. */
  readonly #known: Known[][] = [];
  readonly #leaders = new Map<string, Leader>();
  /** Term of each committed entry, and a term in which it was committed: the same or a later one. */
  readonly #committed: { readonly term: number; readonly in: number }[] = [];

  constructor(report: Report) {
    this.#report = report;
  }

  /** Checks the log of a member that has opened its folder. */
  opened(name: string, log: LogView): void {
    for (let index = log.firstIndex; index <= log.lastIndex; index++) {
      this.#matches(name, index, log.term(index), log.term(index - 1), -1);
    }
  }

  /** Checks entries that a member has appended. They may have replaced others. */
  appended(name: string, log: LogView, entries: readonly LoggedEntry[]): void {
    const [first] = entries;
    if (first === undefined) return;
    let before = log.term(first.index - 1);
    for (const { index, term, type, data } of entries) {
      this.#matches(name, index, term, before, crc32c(data, type));
      before = term;
    }
  }

  #matches(name: string, index: number, term: number, before: number, sum: number): void {
    if (term < before)
      this.#report(
        'I2 log matching',
        `entry ${index} of ${name} has term ${term}, but follows an entry of term ${before}`,
      );
    this.#known[index] ??= [];
    const all = this.#known[index] as Known[];
    const known = all.find((one) => one.term === term);
    if (known === undefined) {
      all.push({ term, before, sum, by: name });
      return;
    }
    if (known.before === -1) known.before = before;
    if (known.sum === -1) known.sum = sum;
    if (sum !== -1 && known.sum !== sum) {
      this.#report(
        'I2 log matching',
        `${name} and ${known.by} have different requests in entry ${index} of term ${term}`,
      );
    } else if (before !== -1 && known.before !== before) {
      this.#report(
        'I2 log matching',
        `two logs have entry ${index} of term ${term}, but differ in the entry before it${contrast(`term ${known.before}, as on ${known.by}`, `term ${before} on ${name}`)}`,
      );
    }
  }

  /** Checks a new leader, whose term is that of its log. */
  leads(name: string, term: number, log: LogView): void {
    this.#leaders.set(name, { term, log });
    // By log matching, the newest entry of earlier terms implies all before it.
    for (let index = this.#committed.length - 1; index > 0; index--) {
      const entry = this.#committed[index];
      if (entry === undefined || entry.in >= term) continue;
      return this.#has(name, term, log, index, entry.term, entry.in);
    }
  }

  follows(name: string): void {
    this.#leaders.delete(name);
  }

  /** Records an entry when the first member applies it. It was committed in `inTerm` or before. */
  committed(index: number, term: number, inTerm: number): void {
    this.#committed[index] = { term, in: inTerm };
    for (const [name, leader] of this.#leaders) {
      if (leader.term > inTerm) this.#has(name, leader.term, leader.log, index, term, inTerm);
    }
  }

  #has(name: string, leads: number, log: LogView, index: number, term: number, inTerm: number): void {
    if (index < log.firstIndex) return; // compacted: it was applied, and compared with the others' then
    const own = log.term(index);
    if (own === term) return;
    const seen = own < 0 ? `its log ends at index ${log.lastIndex}` : `an entry of term ${own}`;
    const message = `${name} leads term ${leads} without entry ${index}, which was committed in term ${inTerm}`;
    this.#report('I3 leader completeness', message + contrast(`an entry of term ${term}`, seen), index);
  }
}
