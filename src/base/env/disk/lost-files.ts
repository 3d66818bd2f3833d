import * as fs from 'node:fs';
import { resolve } from 'node:path';
import type { Unpin } from '../../util/interfaces/env.js';
import type { RealPathGuard } from './path-guard.js';
import type { PinnedPath } from './pinned-path.js';

/** A path that does not lead to the file that a halted member has left. */
export interface Absence {
  readonly path: string;
  readonly is: 'missing' | 'different';
}

/** Decides whether the files of a halted member are back, and guards them while a new member opens them. */
export class LostFiles {
  readonly #halted: RealPathGuard;

  constructor(halted: RealPathGuard) {
    this.#halted = halted;
  }

  /**
   * Follows each path again, with its symbolic links as they are now. Unlike a loss, a return needs proof.
   * @returns null if every path leads to its pin, and every pinned file has the end that the member has written
   */
  async findAbsence(): Promise<Absence | null> {
    const { pins, overwritten } = this.#halted;
    // The copying may still go on, so it does not count if that file has its end again.
    if (overwritten !== null) return { path: overwritten, is: 'different' };
    const absence = (await Promise.all(pins.map(absenceOf))).find((one) => one !== null);
    if (absence !== undefined) return absence;
    // A garbled file of LevelDB is damage and no old copy. The start repairs it, as after a crash.
    const old = pins.find(({ end, isReplacedAtOpen }) => end?.isLost && !(isReplacedAtOpen && end.isGarbled));
    return old === undefined ? null : { path: old.path, is: 'different' };
  }

  /**
   * Pins the paths in the guard of a new member while it opens them. Otherwise the start would take a part that is moved again for damage.
   * @returns the function to call once the new member has its own pins
   */
  lendTo(guard: RealPathGuard): Unpin {
    const lasting = this.#halted.pins.filter(({ isReplacedAtOpen, mayVanish }) => !isReplacedAtOpen && !mayVanish);
    const lent = new Map(lasting.map((pin) => [pin, guard.pin(pin.path)]));
    // The start itself may rename or delete a path, as in a repair.
    guard.beforeRemoval = (path) => {
      if (guard.check(path) !== null) return;
      for (const pin of this.#halted.pins.filter(({ given }) => given === resolve(path))) {
        lent.get(pin)?.();
        this.#halted.release(pin);
      }
    };
    return () => {
      guard.beforeRemoval = null;
      for (const unpin of lent.values()) unpin();
    };
  }

  /** Called before the data is opened again, so that an attempt that fails midway can be repeated. */
  unpinReplacedAtOpen(): void {
    for (const pin of this.#halted.pins) if (pin.isReplacedAtOpen) this.#halted.release(pin);
  }
}

async function absenceOf({ path, fd, mayVanish }: PinnedPath): Promise<Absence | null> {
  try {
    const found = await fs.promises.stat(path, { bigint: true });
    const open = fs.fstatSync(fd, { bigint: true });
    return found.dev === open.dev && found.ino === open.ino ? null : { path, is: 'different' };
  } catch {
    return mayVanish ? null : { path, is: 'missing' };
  }
}
