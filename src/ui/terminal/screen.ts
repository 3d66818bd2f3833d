/** Colours are CSS; '': those of the terminal. */
export interface TextStyle {
  readonly color: string;
  readonly back: string;
  readonly isBold: boolean;
  readonly isUnderlined: boolean;
  readonly isInverse: boolean;
}

export const PLAIN: TextStyle = { color: '', back: '', isBold: false, isUnderlined: false, isInverse: false };

/** The second cell of a wide character has no text. */
export interface Cell {
  readonly text: string;
  readonly look: TextStyle;
}

export type Line = Cell[];

const PAST_MAX = 1000;
const JOINS = /^[\p{M}\u200d]$/u;
const IS_WIDE =
  /^[\p{Emoji_Presentation}\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60]$/u;

/** Characters of a terminal, and the place of the next one. Lines and columns count from 0. */
export class Screen {
  columns: number;
  rows: number;
  lines: Line[];
  /** Lines that left at the top, oldest first. */
  readonly past: Line[] = [];
  /** `columns` after the last character of a full line: the next one begins a new line. */
  x = 0;
  y = 0;
  look = PLAIN;
  /** Lines that scroll, both included. */
  #first = 0;
  #last: number;
  #saved = { x: 0, y: 0, look: PLAIN };
  /** Lines to come back to when a full-screen program ends. */
  #behind: Line[] | null = null;

  constructor(columns: number, rows: number) {
    this.columns = columns;
    this.rows = rows;
    this.#last = rows - 1;
    this.lines = this.#blanks(rows);
  }

  put(text: string): void {
    for (const character of text) {
      if (character > '\u02ff' && JOINS.test(character)) {
        this.#join(character);
        continue;
      }
      const width = character > '\u10ff' && IS_WIDE.test(character) ? 2 : 1;
      if (this.x + width > this.columns) {
        this.x = 0;
        this.lineFeed();
      }
      const line = this.lines[this.y] as Line;
      line[this.x] = { text: character, look: this.look };
      if (width === 2) line[this.x + 1] = { text: '', look: this.look };
      this.x += width;
    }
  }

  #join(mark: string): void {
    const line = this.lines[this.y] as Line;
    let x = this.x - 1;
    if (line[x]?.text === '') x--;
    const cell = line[x];
    if (cell !== undefined) line[x] = { text: cell.text + mark, look: cell.look };
  }

  moveTo(x: number, y: number): void {
    this.x = Math.max(0, Math.min(x, this.columns - 1));
    this.y = Math.max(0, Math.min(y, this.rows - 1));
  }

  moveBy(x: number, y: number): void {
    this.moveTo(Math.min(this.x, this.columns - 1) + x, this.y + y);
  }

  lineFeed(): void {
    if (this.y !== this.#last) return this.moveTo(this.x, this.y + 1);
    if (this.#first === 0 && this.#behind === null) this.#keep(1);
    this.scroll(1);
  }

  reverseLineFeed(): void {
    if (this.y === this.#first) this.scroll(-1);
    else this.moveBy(0, -1);
  }

  /** Moves the lines from `first` on up by `count`, within those that scroll; below 0: down. */
  scroll(count: number, first = this.#first): void {
    const size = this.#last - first + 1;
    const moved = Math.min(Math.abs(count), size);
    if (moved <= 0) return;
    const region = this.lines.slice(first, this.#last + 1);
    const left = count > 0 ? region.slice(moved) : region.slice(0, size - moved);
    const blanks = this.#blanks(moved);
    this.lines.splice(first, size, ...(count > 0 ? [...left, ...blanks] : [...blanks, ...left]));
  }

  /** Makes lines scroll within these alone, both included. */
  setRegion(first: number, last: number): void {
    const end = Math.min(last, this.rows - 1);
    if (first >= end) return;
    [this.#first, this.#last] = [first, end];
    this.moveTo(0, 0);
  }

  /** Erases from column `from` to before `to`. */
  eraseInLine(from: number, to: number): void {
    (this.lines[this.y] as Line).fill(this.#blank(), from, to);
  }

  /** Erases lines from `from` to before `to`. */
  eraseLines(from: number, to: number): void {
    for (let y = from; y < to; y++) this.lines[y] = this.#blankLine();
  }

  /** Makes room for `count` characters here; below 0: takes them out. */
  insert(count: number): void {
    const line = this.lines[this.y] as Line;
    const blanks = Array.from({ length: Math.min(Math.abs(count), this.columns) }, () => this.#blank());
    if (count > 0) line.splice(this.x, 0, ...blanks);
    else {
      line.splice(this.x, -count);
      line.push(...blanks);
    }
    line.length = this.columns;
  }

  save(): void {
    this.#saved = { x: this.x, y: this.y, look: this.look };
  }

  restore(): void {
    this.look = this.#saved.look;
    this.moveTo(this.#saved.x, this.#saved.y);
  }

  /** Gives a full-screen program lines of its own, or takes them back. */
  useOther(isOther: boolean): void {
    if (isOther === (this.#behind !== null)) return;
    if (this.#behind === null) {
      this.#behind = this.lines;
      this.lines = this.#blanks(this.rows);
      return;
    }
    this.lines = this.#behind;
    this.#behind = null;
    this.#fit();
  }

  resize(columns: number, rows: number): void {
    this.columns = columns;
    this.rows = rows;
    this.#fit();
    [this.#first, this.#last] = [0, rows - 1];
    this.moveTo(this.x, this.y);
  }

  #fit(): void {
    const above = Math.max(0, Math.min(this.y + 1, this.lines.length) - this.rows);
    if (this.#behind === null) this.#keep(above);
    this.lines.splice(0, above);
    this.y -= above;
    this.lines.length = Math.min(this.lines.length, this.rows);
    this.lines.push(...this.#blanks(this.rows - this.lines.length));
    for (const line of this.lines) {
      while (line.length < this.columns) line.push({ text: ' ', look: PLAIN });
      line.length = this.columns;
    }
  }

  #keep(count: number): void {
    this.past.push(...this.lines.slice(0, count));
    this.past.splice(0, this.past.length - PAST_MAX);
  }

  /** Erased cells keep the background. */
  #blank(): Cell {
    return { text: ' ', look: this.look.back === '' ? PLAIN : { ...PLAIN, back: this.look.back } };
  }

  #blankLine(): Line {
    return new Array<Cell>(this.columns).fill(this.#blank());
  }

  #blanks(count: number): Line[] {
    return Array.from({ length: count }, () => this.#blankLine());
  }
}
