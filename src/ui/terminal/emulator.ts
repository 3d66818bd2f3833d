/** Output of programs written for xterm, drawn on a Screen. Source: "XTerm Control Sequences" (Moy, Gildea, Dickey). */
import { styleAfter } from './colors.js';
import { PLAIN, Screen } from './screen.js';

/** A control sequence, a control character, or text. Texts for the terminal itself, such as a title, match as a whole. */
const TOKEN =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these control the terminal.
  /\x1b(?:\[([<=>?]?)([\d;:]*)([ -/]*[@-~])|[\]PX^_][^\x07\x1b]*(?:\x07|\x1b\\)|([ -/]?[0-OQ-WYZ\\`-~]))|[\0-\x1a\x1c-\x1f\x7f]|[^\0-\x1f\x7f]+/y;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these control the terminal.
const UNFINISHED = /^\x1b(?:\[[ -?]*|[\]PX^_][^\x07\x1b]*\x1b?|[ -/]?)$/;
/** Characters of an unfinished sequence that are waited for. */
const SEQUENCE_MAX = 10_000;
/** DEC's line drawing characters, from `j` on. */
const DRAWN = '┘┐┌└┼⎺⎻─⎼⎽├┤┴┬│';

export class Emulator {
  readonly screen: Screen;
  isCursorShown = true;
  /** Whether arrows are sent in the form that some full-screen programs ask for. */
  hasApplicationArrows = false;
  /** Whether pasted text is marked as such. */
  marksPasted = false;
  readonly #answer: (text: string) => void;
  #draws = false;
  #rest = '';

  /** @param answer sends to the program what it asks the terminal */
  constructor(columns: number, rows: number, answer: (text: string) => void) {
    this.screen = new Screen(columns, rows);
    this.#answer = answer;
  }

  write(output: string): void {
    const text = this.#rest + output;
    let at = 0;
    while (at < text.length) {
      TOKEN.lastIndex = at;
      const token = TOKEN.exec(text);
      if (token === null) {
        const rest = text.slice(at, at + SEQUENCE_MAX);
        if (rest.length < SEQUENCE_MAX && UNFINISHED.test(rest)) break;
        at++;
        continue;
      }
      at = TOKEN.lastIndex;
      const [whole, mark = '', numbers = '', final, command] = token;
      if (final !== undefined) this.#control(mark + final, numbers);
      else if (command !== undefined) this.#escape(command);
      else if (whole < ' ' || whole === '\x7f') this.#character(whole);
      else
        this.screen.put(this.#draws ? whole.replace(/[j-x]/g, (one) => DRAWN[one.charCodeAt(0) - 106] ?? one) : whole);
    }
    this.#rest = text.slice(at);
  }

  #character(character: string): void {
    const { screen } = this;
    if (character === '\b') screen.moveBy(-1, 0);
    else if (character === '\t') screen.moveTo((Math.floor(screen.x / 8) + 1) * 8, screen.y);
    else if (character === '\r') screen.moveTo(0, screen.y);
    else if (character === '\n' || character === '\v' || character === '\f') screen.lineFeed();
    else if (character === '\x0e') this.#draws = true;
    else if (character === '\x0f') this.#draws = false;
  }

  #escape(command: string): void {
    const { screen } = this;
    if (command === '7') screen.save();
    else if (command === '8') screen.restore();
    else if (command === 'D') screen.lineFeed();
    else if (command === 'M') screen.reverseLineFeed();
    else if (command === '(0') this.#draws = true;
    else if (command === '(B') this.#draws = false;
    else if (command === 'E') {
      screen.moveTo(0, screen.y);
      screen.lineFeed();
    } else if (command === 'c') {
      screen.look = PLAIN;
      screen.eraseLines(0, screen.rows);
      screen.moveTo(0, 0);
    }
  }

  #control(command: string, text: string): void {
    const { screen } = this;
    const numbers = text.split(/[;:]/).map(Number);
    const [first = 0, second = 0] = numbers;
    const count = Math.max(1, first);
    const { x, y, columns, rows } = screen;
    switch (command) {
      case 'A':
        return screen.moveBy(0, -count);
      case 'B':
      case 'e':
        return screen.moveBy(0, count);
      case 'C':
      case 'a':
        return screen.moveBy(count, 0);
      case 'D':
        return screen.moveBy(-count, 0);
      case 'E':
        return screen.moveTo(0, y + count);
      case 'F':
        return screen.moveTo(0, y - count);
      case 'G':
      case '`':
        return screen.moveTo(count - 1, y);
      case 'd':
        return screen.moveTo(x, count - 1);
      case 'H':
      case 'f':
        return screen.moveTo(second - 1, count - 1);
      case 'J':
        if (first === 0) {
          screen.eraseInLine(x, columns);
          screen.eraseLines(y + 1, rows);
        } else if (first === 1) {
          screen.eraseLines(0, y);
          screen.eraseInLine(0, x + 1);
        } else if (first === 2) screen.eraseLines(0, rows);
        else if (first === 3) screen.past.length = 0;
        return;
      case 'K':
        return screen.eraseInLine(first === 0 ? x : 0, first === 1 ? x + 1 : columns);
      case 'L':
        return screen.scroll(-count, y);
      case 'M':
        return screen.scroll(count, y);
      case '@':
        return screen.insert(count);
      case 'P':
        return screen.insert(-count);
      case 'X':
        return screen.eraseInLine(x, x + count);
      case 'S':
        return screen.scroll(count);
      case 'T':
        return screen.scroll(-count);
      case 'm':
        screen.look = styleAfter(screen.look, numbers);
        return;
      case 'r':
        return screen.setRegion(count - 1, second === 0 ? rows - 1 : second - 1);
      case 's':
        return screen.save();
      case 'u':
        return screen.restore();
      case 'c':
        return this.#answer('\x1b[?1;2c');
      case 'n':
        if (first === 6) this.#answer(`\x1b[${y + 1};${Math.min(x, columns - 1) + 1}R`);
        return;
      case '?h':
      case '?l':
        for (const mode of numbers) this.#setMode(mode, command === '?h');
    }
  }

  #setMode(mode: number, isOn: boolean): void {
    if (mode === 1) this.hasApplicationArrows = isOn;
    else if (mode === 25) this.isCursorShown = isOn;
    else if (mode === 2004) this.marksPasted = isOn;
    else if (mode === 47 || mode === 1047) this.screen.useOther(isOn);
    else if (mode === 1049) {
      if (isOn) this.screen.save();
      this.screen.useOther(isOn);
      if (!isOn) this.screen.restore();
    }
  }
}
