import type { Io } from './io.js';

const REFRESH_MS = 200;
const BAR_WIDTH = 20;

/** A line of progress on stderr, if that is a terminal. It needs no timer, so it also moves during work that blocks. */
export class Progress {
  readonly #io: Io;
  #label = '';
  #shownAt = 0;
  #width = 0;

  constructor(io: Io) {
    this.#io = io;
  }

  show(label: string, done: number, total: number, format: (amount: number) => string = String): void {
    this.#draw(label, () => {
      const part = total > 0 ? Math.min(1, done / total) : 1;
      const bar = '='.repeat(Math.floor(part * BAR_WIDTH)).padEnd(BAR_WIDTH);
      return `[${bar}] ${Math.floor(part * 100)}% ${format(done)} / ${format(total)}`;
    });
  }

  /** Shows work whose total is not known. */
  count(label: string, done: number): void {
    this.#draw(label, () => String(done));
  }

  #draw(label: string, figures: () => string): void {
    if (!this.#io.isTerminal) return;
    const now = performance.now();
    if (label === this.#label && now - this.#shownAt < REFRESH_MS) return;
    this.#label = label;
    this.#shownAt = now;
    const line = `${label} ${figures()}`.padEnd(this.#width);
    this.#width = line.length;
    this.#io.err(`\r${line}`);
  }

  /** Erases the line, before anything else is printed. */
  clear(): void {
    if (this.#width > 0) this.#io.err(`\r${' '.repeat(this.#width)}\r`);
    this.#width = 0;
  }
}
