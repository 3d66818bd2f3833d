import * as fs from 'node:fs';
import { dirname, isAbsolute, resolve, sep } from 'node:path';
import type { IoError, PathGuard, Unpin } from '../../util/interfaces/env.js';
import { ERR_PATH_LOST } from '../../util/interfaces/env.js';
import type { DiskQueue } from './disk-queue.js';
import type { PinnedPath } from './pinned-path.js';
import { findLostPath } from './pinned-path.js';

/** With the usual heartbeat, a tick then polls every 0.9 s. That is within a second, at under ten system calls per second. */
const POLL_MS = 850;
/** Time that a running `rm -r` gets to reach a pinned path, after the member has missed another file. */
const DELETION_MS = 3000;
const DELETION_POLL_MS = 20;
const WAY_OUT =
  'this member has stopped working, and writes nothing more; move the directory back, or put the right data in place before you ' +
  'restart the member, as "The data directory was moved or deleted" in the runbook says; ' +
  'a program that embeds a member must call stop() before it removes the directory';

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

/** A path that does not lead to the file that a halted member has left. */
export interface Absence {
  readonly path: string;
  readonly is: 'missing' | 'different';
}

/** Decides whether a member's paths still lead to its files (src/store/server/DESIGN.md, "Lost paths"). */
export class RealPathGuard implements PathGuard {
  /** A guard that is off pins nothing. The offline commands have one, since they move directories themselves. */
  readonly isOn: boolean;
  loss: IoError | null = null;
  /** The error of every write after a halt. It is not `loss` itself, which the member reports only once. */
  rejection: IoError | null = null;
  onHalt: (() => void) | null = null;
  readonly #queue: DiskQueue;
  #pins: PinnedPath[] = [];
  /** Paths that a halted member has pinned too, each with the function that releases it in both guards. */
  readonly #inherited = new Map<string, Unpin>();
  readonly #writeTimes = new WeakMap<PinnedPath, bigint>();
  #pollAt = 0;
  #polls = 0;
  /** Those who wait until `suspect` has decided; null at any other time. */
  #awaitingDecision: (() => void)[] | null = null;

  constructor(queue: DiskQueue, isOn: boolean) {
    this.#queue = queue;
    this.isOn = isOn;
    // The worker may have compared a pin that has been released since, so its report is only a suspicion.
    queue.onSuspicion = () => this.check();
  }

  get mayHaveLost(): boolean {
    return this.loss !== null || this.#awaitingDecision !== null;
  }

  /** @param options.isReplacedAtOpen whether the member itself replaces the file whenever it opens its data */
  pin(path: string, { isReplacedAtOpen = false } = {}): Unpin {
    // A pin may take over from an older one, whose loss must not go unnoticed.
    const pin = this.isOn && this.check(path) === null ? this.#open(path, isReplacedAtOpen) : null;
    if (pin === null) return () => {};
    this.#pins.push(pin);
    return () => {
      // A halted member keeps every pin. Otherwise another file could get the inode number, and pass for the member's own.
      if (this.rejection === null) this.#release(pin);
    };
  }

  /** @returns null if the path is lost already, or if its file system cannot tell */
  #open(path: string, isReplacedAtOpen: boolean): PinnedPath | null {
    let fd = -1;
    try {
      fd = fs.openSync(this.real(path), 'r');
      const real = realPathOf(this.real(path));
      const [open, found] = [fs.fstatSync(fd, { bigint: true }), fs.statSync(real, { bigint: true })];
      const { dev } = open.isDirectory() ? open : fs.statSync(dirname(real), { bigint: true });
      const [given, staysRelative] = [resolve(path), followsWorkingDirectory(path, real)];
      if (open.dev === found.dev && open.ino === found.ino) {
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
        };
      }
    } catch (err) {
      if (fd < 0 && (err as IoError).code === 'ENOENT') this.#lose(`${path} was deleted or moved`);
    }
    if (fd >= 0) fs.closeSync(fd);
    return null;
  }

  #release(pin: PinnedPath): void {
    if (!this.#pins.includes(pin)) return;
    this.#pins = this.#pins.filter((other) => other !== pin);
    fs.closeSync(pin.fd);
  }

  tick(now: number): void {
    if (now < this.#pollAt) return;
    this.#pollAt = now + POLL_MS;
    // The innermost pins also show the loss of their parents, unless they were moved into a new parent. So the parents take turns.
    const parents = this.#pins.filter((pin) => this.#pins.some(({ real }) => real.startsWith(`${pin.real}${sep}`)));
    const inTurn = parents[this.#polls++ % parents.length];
    this.#queue.comparePaths(this.#pins.filter((pin) => pin === inTurn || !parents.includes(pin)));
  }

  /** @param near limits the check to the file systems on the way to this path, so that no other disk can block the caller */
  check(near?: string): IoError | null {
    if (this.loss !== null) return this.loss;
    const devices = (near === undefined ? this.#pins : this.above(near)).map(({ device }) => device);
    const pins = this.#pins.filter(({ device }) => devices.includes(device));
    const lost = findLostPath(fs, pins);
    if (lost !== null) this.#lose(lost);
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

  #lose(what: string): void {
    this.loss = Object.assign(new Error(`${what}; ${WAY_OUT}`), { code: ERR_PATH_LOST });
    if (this.rejection === null) this.#halt(what);
  }

  #halt(why: string): void {
    this.rejection = Object.assign(new Error(why), { code: 'EIO' });
    this.#queue.rejectWrites();
    this.onHalt?.();
  }

  /** Called when nothing of this process writes to the pinned files any more. A later change of one is then somebody else's. */
  noteWriteTimes(): void {
    for (const pin of this.#pins) {
      try {
        const stats = fs.fstatSync(pin.fd, { bigint: true });
        if (stats.isFile()) this.#writeTimes.set(pin, stats.mtimeNs);
      } catch {
        // The descriptor is stale, as after a deletion on NFS, so this pin will never be found again.
      }
    }
  }

  /**
   * Follows each path again, with its symbolic links as they are now. Unlike a loss, a return needs proof.
   * @returns null if every path leads to its pin, and no pinned file has changed since `noteWriteTimes`
   */
  async findAbsence(): Promise<Absence | null> {
    const absences = await Promise.all(this.#pins.map((pin) => this.#absenceOf(pin)));
    return absences.find((absence) => absence !== null) ?? null;
  }

  async #absenceOf(pin: PinnedPath): Promise<Absence | null> {
    const { path } = pin;
    try {
      const found = await fs.promises.stat(path, { bigint: true });
      const open = fs.fstatSync(pin.fd, { bigint: true });
      const isUnchanged = found.mtimeNs === (this.#writeTimes.get(pin) ?? found.mtimeNs);
      return found.dev === open.dev && found.ino === open.ino && isUnchanged ? null : { path, is: 'different' };
    } catch {
      return { path, is: 'missing' };
    }
  }

  /**
   * Pins the paths of a halted member while a new member opens them. Otherwise the start would take a part that is moved again for damage.
   * @returns the function to call once the new member has its own pins
   */
  inherit(halted: RealPathGuard): Unpin {
    const unpins = halted.#pins
      .filter(({ isReplacedAtOpen }) => !isReplacedAtOpen)
      .map((theirs) => {
        const unpin = this.pin(theirs.path);
        this.#inherited.set(theirs.given, () => {
          unpin();
          halted.#release(theirs);
        });
        return unpin;
      });
    return () => {
      this.#inherited.clear();
      for (const unpin of unpins) unpin();
    };
  }

  /** Called before the member itself renames or deletes a path. A start may do that to an inherited path, as in a repair. */
  willRemove(path: string): void {
    if (this.#inherited.size > 0 && this.check(path) === null) this.#inherited.get(resolve(path))?.();
  }

  /** Called before the data is opened again, so that an attempt that fails midway can be repeated. */
  unpinReplacedAtOpen(): void {
    for (const pin of this.#pins) if (pin.isReplacedAtOpen) this.#release(pin);
  }

  /** Lists the pins of a path and of its parents, the innermost first. */
  above(path: string): PinnedPath[] {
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
    for (const pin of this.#pins) this.#release(pin);
  }
}
