/** Turns the members' JSON logs into short lines for a terminal. */

export interface LogSubject {
  readonly name: string;
  /** Undefined until the member has reported it. */
  readonly id: string | undefined;
  readonly isStruck: boolean;
}

interface LogEntry {
  readonly level: string;
  readonly ts: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

/** A member notices a fault late, so its warnings go on for this long after the fault. */
const AFTERMATH_MS = 10_000;
const REPEAT_MS = 60_000;
const LINE = /^(\S+) +\| (\{"level":.*)$/s;
const ID = /\b[0-9a-f]{8,16}\b/g;
const ERROR_LEVELS = ['error', 'dpanic', 'panic', 'fatal'];
/** The start of the line, or a member's name in another field, already says what these fields say. */
const LEFT_OUT = ['level', 'ts', 'caller', 'msg', 'local-member-id', 'urls', 'start time'];
/** These fields come first, since the end of a line may be cut off. */
const FIRST = ['remote-peer-id', 'error', 'time spent', 'took', 'response type', 'request'];

/** These warnings are the expected result of an injected fault, at any member. */
export const EFFECTS_ON_CLUSTER = [
  'no leader',
  'member has no leader',
  'not serving clients yet',
  'lost the connection to a remote peer',
  'cannot connect to a remote peer',
  'member is not catching up',
  'a member does not catch up',
  'a member is degraded',
  'a link is degraded',
  'handing leadership over',
  'apply request took too long',
];
/** These warnings are expected only at the member that has the fault. */
export const EFFECTS_ON_MEMBER = ['the main thread is busy', 'the disk of the log hangs'];

export class ShortLines {
  readonly #names = new Map<string, string>();
  /** Until when a member's fault explains warnings. */
  readonly #struckUntil = new Map<string, number>();
  readonly #repeats = new Map<string, { shownAt: number; hidden: number }>();

  /**
   * @param line a line of the supervisor, or `NAME | ` and a line of that member
   * @param subjects the members as they are now
   * @returns the line to show, or null if it has no news
   */
  of(line: string, columns: number, subjects: readonly LogSubject[] = []): string | null {
    this.#see(subjects);
    const [, member = '', json = ''] = LINE.exec(line) ?? [];
    const entry = entryOf(json);
    if (entry === null) return line;
    if (typeof entry['local-member-id'] === 'string') this.#names.set(entry['local-member-id'], member);
    const start = `${new Date(entry.ts).toTimeString().slice(0, 8)} ${member}`;
    const text = textOf(entry).replace(ID, (id) => this.#names.get(id) ?? id);
    if (ERROR_LEVELS.includes(entry.level)) return `${start} ${entry.level}: ${text}`;
    if (entry.level === 'warn' && this.#isEffectOfFault(member, entry, text)) return null;
    const hidden = this.#fold(`${member} ${text.replace(/\b\d[\d.]*/g, '')}`);
    if (hidden === null) return null;
    return cutTo(columns, `${start} ${hidden === 0 ? '' : `(${hidden + 1} times) `}${text}`);
  }

  #see(subjects: readonly LogSubject[]): void {
    for (const [name, until] of this.#struckUntil)
      if (until === Infinity) this.#struckUntil.set(name, Date.now() + AFTERMATH_MS);
    for (const { name, id, isStruck } of subjects) {
      if (id !== undefined) this.#names.set(id, name);
      if (isStruck) this.#struckUntil.set(name, Infinity);
    }
  }

  #isEffectOfFault(member: string, entry: LogEntry, text: string): boolean {
    const struck = [...this.#struckUntil].flatMap(([name, until]) => (until > Date.now() ? name : []));
    const isAmong = (effects: readonly string[]) => effects.some((effect) => entry.msg.startsWith(effect));
    if (!isAmong(EFFECTS_ON_CLUSTER)) return isAmong(EFFECTS_ON_MEMBER) && struck.includes(member);
    const peer = /remote-peer=(\S+)/.exec(text)?.[1];
    return peer === undefined ? struck.length > 0 : struck.includes(member) || struck.includes(peer);
  }

  /** @returns how many repeats of a text were hidden before this one, or null if this one is hidden too */
  #fold(key: string): number | null {
    const now = Date.now();
    const last = this.#repeats.get(key);
    if (last !== undefined && now - last.shownAt < REPEAT_MS) {
      last.hidden++;
      return null;
    }
    for (const [other, { shownAt }] of this.#repeats) {
      if (now - shownAt < 2 * REPEAT_MS) break;
      this.#repeats.delete(other);
    }
    this.#repeats.delete(key);
    this.#repeats.set(key, { shownAt: now, hidden: 0 });
    return last?.hidden ?? 0;
  }
}

function entryOf(json: string): LogEntry | null {
  try {
    const entry = JSON.parse(json);
    return typeof entry.msg === 'string' ? entry : null;
  } catch {
    return null; // Node and the supervisor print plain text.
  }
}

/** A field may have a user's key, whose control characters must not reach the terminal. */
function textOf(entry: LogEntry): string {
  const fields = Object.entries(entry)
    .filter(([name, value]) => !LEFT_OUT.includes(name) && `${value}` !== '')
    .sort(([a], [b]) => Number(FIRST.includes(b)) - Number(FIRST.includes(a)))
    .map(([name, value]) => {
      const isNested = typeof value === 'object' && !Array.isArray(value);
      return `${name.replace(/(?<=peer|member)-id$/, '')}=${isNested ? JSON.stringify(value) : value}`;
    });
  return `${entry.msg}  ${fields.join(' ')}`.trimEnd().replace(/\p{C}/gu, ' ');
}

/** Counts two columns for each character outside of Latin, Greek and Cyrillic, since it may be a wide one. */
function cutTo(columns: number, text: string): string {
  let kept = '';
  let width = 0;
  for (const character of text) {
    width += character > '\u04ff' ? 2 : 1;
    if (width > columns) return `${[...kept].slice(0, -3).join('')}...`;
    kept += character;
  }
  return kept;
}
