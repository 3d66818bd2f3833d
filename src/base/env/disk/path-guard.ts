import * as fs from 'node:fs';
import { dirname, resolve, sep } from 'node:path';
import type { IoError, PathGuard, Unpin } from '../../util/interfaces/env.js';
import { ERR_PATH_LOST } from '../../util/interfaces/env.js';
import type { DiskQueue } from './disk-queue.js';
import type { PinnedPath } from './pinned-path.js';
import { findLostPath } from './pinned-path.js';

/** With the usual heartbeat, a tick then polls every 0.9 s. That is within a second, at under ten system calls per second. */
const POLL_MS = 850;
/** Time that a running `rm -r` gets to reach a pinned path, after the member has missed another file. */
const DELETION_MS = 3000;
const WAY_OUT =
  'this member has stopped working, and writes nothing more; put the right data in place before you restart it, ' +
  'as "The data directory was moved or deleted" in the runbook says';

function realPathOf(path: string): string {
  try {
    return fs.realpathSync.native(path);
  } catch {
    // The system cannot resolve a relative path after the working directory was deleted, but Node remembers that directory.
    return fs.realpathSync.native(resolve(path));
  }
}

/** Decides whether a member's paths still lead to its files (src/store/server/DESIGN.md, "Lost paths"). */
export class RealPathGuard implements PathGuard {
  /** A guard that is off pins nothing. The offline commands have one, since they move directories themselves. */
  readonly isOn: boolean;
  loss: IoError | null = null;
  /** The error of every write after a loss. It is not `loss` itself, which the member reports only once. */
  rejection: IoError | null = null;
  onLoss: (() => void) | null = null;
  readonly #queue: DiskQueue;
  #pins: PinnedPath[] = [];
  #pollAt = 0;
  #polls = 0;

  constructor(queue: DiskQueue, isOn: boolean) {
    this.#queue = queue;
    this.isOn = isOn;
    // The worker may have compared a pin that has been released since, so its report is only a suspicion.
    queue.onSuspicion = () => this.check();
  }

  pin(path: string): Unpin {
    // A pin may take over from an older one, whose loss must not go unnoticed.
    const pin = this.isOn && this.check(path) === null ? this.#open(path) : null;
    if (pin === null) return () => {};
    this.#pins.push(pin);
    return () => this.#release(pin);
  }

  /** @returns null if the path is lost already, or if its file system cannot tell */
  #open(path: string): PinnedPath | null {
    let fd = -1;
    try {
      fd = fs.openSync(this.real(path), 'r');
      const real = realPathOf(this.real(path));
      const [open, found] = [fs.fstatSync(fd, { bigint: true }), fs.statSync(real, { bigint: true })];
      const { dev } = open.isDirectory() ? open : fs.statSync(dirname(real), { bigint: true });
      if (open.dev === found.dev && open.ino === found.ino)
        return { given: resolve(path), real, fd, id: `${open.dev}:${open.ino}`, device: String(dev) };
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

  /** As `check`, for a member that cannot go on after this error. It blocks the thread, so that the member does not go on meanwhile. */
  checkAfter(err: Error): IoError | null {
    const until = performance.now() + (this.isOn && /no such file/i.test(err.message) ? DELETION_MS : 0);
    while (this.check() === null && performance.now() < until)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    return this.loss;
  }

  #lose(what: string): void {
    this.loss = Object.assign(new Error(`${what}; ${WAY_OUT}`), { code: ERR_PATH_LOST });
    this.rejection = Object.assign(new Error(what), { code: 'EIO' });
    this.#queue.rejectWrites();
    setImmediate(() => this.onLoss?.());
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
