import type { Io } from './io.js';

const REFRESH_MS = 200;
/** Interval of the lines of progress where stderr is no terminal. */
const LOG_MS = 2000;
const BAR_WIDTH = 20;

/** A line of progress on stderr, if that is a terminal. It needs no timer, so it also moves during work that blocks. */
export class Progress {
  readonly #io: Io;
  #label = '';
  #shownAt = 0;
  #loggedAt = Number.NEGATIVE_INFINITY;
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

  /** Like `show`, but prints a line now and then if stderr is no terminal. */
  showOrLog(label: string, done: number, total: number): void {
    this.show(label, done, total);
    if (this.#io.isTerminal || performance.now() - this.#loggedAt < LOG_MS) return;
    this.#loggedAt = performance.now();
    this.#io.err(`${label}: ${done} of ${total}\n`);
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
