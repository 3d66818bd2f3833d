import * as fs from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path';
import type { IoError, PathGuard, Unpin } from '../../util/interfaces/env.js';
import { ERR_PATH_LOST } from '../../util/interfaces/env.js';
import type { DiskQueue } from './disk-queue.js';
import { PinnedEnd } from './pinned-end.js';
import type { PinnedPath } from './pinned-path.js';
import { findLostPath } from './pinned-path.js';

/** With the usual heartbeat, a tick then polls every 0.9 s. That is within a second. */
const POLL_MS = 850;
/** Time that a running `rm -r` gets to reach a pinned path, after the member has missed another file. */
const DELETION_MS = 3000;
const DELETION_POLL_MS = 20;
const STOPPED = 'this member has stopped working, and writes nothing more';
const PUT_IN_PLACE =
  'put the right data in place before you restart the member, as "The data directory was moved or deleted" in the runbook says';
const WAY_OUT = `move the directory back, or ${PUT_IN_PLACE}; a program that embeds a member must call stop() before it removes the directory`;

export interface PinOptions extends Partial<Pick<PinnedPath, 'isReplacedAtOpen' | 'mayVanish'>> {
  /** The content ends within this many bytes. Default: the size of the file. */
  readonly size?: number;
  /** The path to which the file is about to be renamed, within its directory. */
  readonly finalPath?: string;
}

/** `end` is null unless the content is pinned too. */
type Pin = PinnedPath & { readonly end: PinnedEnd | null };
export type PinnedFile = PinnedPath & { readonly end: PinnedEnd };

/** Each read would otherwise write a new access time, and could wait for the file system's journal. Only a file's owner may prevent that. */
function openForReading(path: string): number {
  try {
    return fs.openSync(path, fs.constants.O_RDONLY | (fs.constants.O_NOATIME ?? 0));
  } catch {
    return fs.openSync(path, 'r');
  }
}

function realPathOf(path: string): string {
  try {
    return fs.realpathSync.native(path);
  } catch {
    // The system cannot resolve a relative path after the working directory was deleted, but Node remembers that directory.
    return fs.realpathSync.native(resolve(path));
  }
}

/** Whether the path is relative and has no symbolic link. Such a path follows the working directory when that is renamed. */
function followsWorkingDirectory(path: string, real: string): boolean {
  try {
    return !isAbsolute(path) && resolve(fs.realpathSync.native('.'), path) === real;
  } catch {
    // The working directory was deleted.
    return false;
  }
}

/** Decides whether a member's paths still lead to its files, and whether those have what it has written (src/store/server/DESIGN.md, "Lost paths"). */
export class RealPathGuard implements PathGuard {
  /** A guard that is off pins nothing. The offline commands have one, since they move directories themselves. */
  readonly isOn: boolean;
  loss: IoError | null = null;
  /** The error of every write after a halt. It is not `loss` itself, which the member reports only once. */
  rejection: IoError | null = null;
  /** The file that was found without its end while the member ran, or null. */
  overwritten: string | null = null;
  onHalt: (() => void) | null = null;
  /** Called before the member itself renames or deletes a path. */
  beforeRemoval: ((path: string) => void) | null = null;
  readonly onPoll = new Set<() => void>();
  readonly #queue: DiskQueue;
  #pins: Pin[] = [];
  #pollAt = 0;
  #polls = 0;
  /** Those who wait until `suspect` has decided; null at any other time. */
  #awaitingDecision: (() => void)[] | null = null;

  constructor(queue: DiskQueue, isOn: boolean) {
    this.#queue = queue;
    this.isOn = isOn;
    // The worker may have compared a pin that has been released since, so its report is only a suspicion.
    queue.onSuspicion = () => this.check();
    queue.onLostEnd = (id) => {
      const pin = this.#pins.find(({ end }) => end?.id === id);
      if (pin !== undefined) this.loseContent(pin);
    };
  }

  get pins(): readonly Pin[] {
    return this.#pins;
  }

  get mayHaveLost(): boolean {
    return this.loss !== null || this.#awaitingDecision !== null;
  }

  pin(path: string): Unpin {
    const pin = this.#add(path, {}, false);
    return () => this.unpin(pin);
  }

  pinContent(path: string): Unpin {
    const pin = this.pinFile(path, { mayVanish: true });
    return () => this.unpin(pin);
  }

  /** Pins a file with the end of its content. @returns null if nothing was pinned */
  pinFile(path: string, options: PinOptions): PinnedFile | null {
    return this.#add(path, options, true) as PinnedFile | null;
  }

  #add(path: string, options: PinOptions, hasEnd: boolean): Pin | null {
    const pin = this.isOn && this.check(path) === null ? this.#open(path, options, hasEnd) : null;
    if (pin === null) return null;
    // Check again, since a change in between would have pinned another's file, and this pin may take over from an older one.
    if (this.check(path) !== null) {
      this.#close(pin);
      return null;
    }
    this.#pins = [...this.#pins, pin];
    return pin;
  }

  /** @returns null if the path is lost already, or if its file system cannot tell */
  #open(from: string, options: PinOptions, hasEnd: boolean): Pin | null {
    const { isReplacedAtOpen = false, mayVanish = false, finalPath: path = from } = options;
    let fd = -1;
    try {
      fd = openForReading(this.real(from));
      const opened = realPathOf(this.real(from));
      const [open, found] = [fs.fstatSync(fd, { bigint: true }), fs.statSync(opened, { bigint: true })];
      const { dev } = open.isDirectory() ? open : fs.statSync(dirname(opened), { bigint: true });
      const real = path === from ? opened : join(dirname(opened), basename(path));
      const [given, staysRelative] = [resolve(path), followsWorkingDirectory(path, real)];
      if (open.dev === found.dev && open.ino === found.ino) {
        const end = hasEnd ? new PinnedEnd(this.#queue, fd) : null;
        end?.advance(options.size ?? Number(open.size));
        return {
          path,
          given,
          // Node remembers the working directory, so `resolve` changes only with process.chdir(), and not with a rename.
          get real() {
            return staysRelative && resolve(path) === given ? path : real;
          },
          fd,
          id: `${open.dev}:${open.ino}`,
          device: String(dev),
          isReplacedAtOpen,
          mayVanish,
          end,
        };
      }
    } catch (err) {
      if (fd < 0 && !mayVanish && (err as IoError).code === 'ENOENT') this.#lose(`${path} was deleted or moved`);
    }
    if (fd >= 0) fs.closeSync(fd);
    return null;
  }

  /** A halted member keeps every pin. Otherwise another file could get the inode number, and pass for the member's own. */
  unpin(pin: Pin | null): void {
    if (pin !== null && this.rejection === null) this.release(pin);
  }

  /** As `unpin`, also after a halt. */
  release(pin: Pin): void {
    if (!this.#pins.includes(pin)) return;
    this.#pins = this.#pins.filter((other) => other !== pin);
    this.#close(pin);
  }

  #close({ end, fd }: Pin): void {
    end?.forget();
    fs.closeSync(fd);
  }

  tick(now: number): void {
    if (now < this.#pollAt) return;
    this.#pollAt = now + POLL_MS;
    // The innermost pins also show the loss of their parents, unless they were moved into a new parent. So the parents take turns.
    const lasting = this.#pins.filter(({ mayVanish }) => !mayVanish);
    const parents = lasting.filter((pin) => lasting.some(({ real }) => real.startsWith(`${pin.real}${sep}`)));
    const inTurn = parents[this.#polls++ % parents.length];
    this.#queue.comparePaths(this.#pins.filter((pin) => pin === inTurn || !parents.includes(pin)));
    for (const poll of this.onPoll) poll();
  }

  /** @param near limits the check to the file systems on the way to this path, so that no other disk can block the caller */
  check(near?: string): IoError | null {
    if (this.loss !== null) return this.loss;
    const devices = (near === undefined ? this.#pins : this.above(near)).map(({ device }) => device);
    const pins = this.#pins.filter(({ device }) => devices.includes(device));
    const lost = findLostPath(fs, pins);
    if (lost !== null) this.#lose(lost);
    for (const pin of pins) if (this.loss === null && pin.end?.isLost) this.#loseEnd(pin);
    return this.loss;
  }

  /**
   * As `check`, for a member that cannot go on after this error. A missing file may be the beginning of a deletion. The member then halts
   * at once, and the guard watches its paths for a while before it decides.
   */
  suspect(err: Error): void {
    if (!this.isOn || this.check() !== null || !/no such file/i.test(err.message)) return;
    const waiting: (() => void)[] = [];
    this.#awaitingDecision = waiting;
    this.#halt(err.message);
    const until = performance.now() + DELETION_MS;
    const timer = setInterval(() => {
      if (this.check() === null && performance.now() < until) return;
      clearInterval(timer);
      this.#awaitingDecision = null;
      for (const cb of waiting) cb();
    }, DELETION_POLL_MS);
  }

  whenDecided(cb: () => void): void {
    if (this.#awaitingDecision === null) cb();
    else this.#awaitingDecision.push(cb);
  }

  /** Halts the member for a file that lacks what the member has written. After a halt, the disk's thread also misses rejected writes. */
  loseContent(pin: Pin): void {
    if (this.rejection === null) this.#loseEnd(pin);
  }

  #loseEnd({ real }: Pin): void {
    this.overwritten = real;
    this.#lose(`${real} was overwritten, and lacks what the member has written`, PUT_IN_PLACE);
  }

  #lose(what: string, wayOut = WAY_OUT): void {
    this.loss = Object.assign(new Error(`${what}; ${STOPPED}; ${wayOut}`), { code: ERR_PATH_LOST });
    if (this.rejection === null) this.#halt(what);
  }

  #halt(why: string): void {
    this.rejection = Object.assign(new Error(why), { code: 'EIO' });
    this.#queue.rejectWrites();
    this.onHalt?.();
  }

  /** Lists the pins of a path and of its parents, the innermost first. */
  above(path: string): Pin[] {
    if (this.#pins.length === 0) return [];
    const inside = `${resolve(path)}${sep}`;
    const pins = this.#pins.filter(({ given }) => inside.startsWith(`${given}${sep}`));
    return pins.sort((a, b) => b.given.length - a.given.length);
  }

  /** Resolves the symbolic links of a path as they were when its directory was pinned. */
  real(path: string): string {
    const [pin] = this.above(path);
    return pin === undefined || pin.real === pin.given ? path : pin.real + resolve(path).slice(pin.given.length);
  }

  /** As `real`, for a file that is about to be created, renamed or changed. @throws IoError after a loss */
  writable(path: string): string {
    this.check(path);
    if (this.rejection !== null) throw this.rejection;
    return this.real(path);
  }

  /** As `writable`, for a change off the main thread. The worker looks first, so that a hanging disk blocks only that thread. */
  async whenWritable(path: string): Promise<string> {
    if (this.#pins.length > 0) await new Promise((done) => this.#queue.comparePaths(this.#pins, done));
    return this.writable(path);
  }

  close(): void {
    for (const pin of this.#pins) this.release(pin);
  }
}
