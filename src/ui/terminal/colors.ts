import type { TextStyle } from './screen.js';
import { PLAIN } from './screen.js';

/** Readable on the dark ground that a terminal has. */
const NAMED = [
  ...['#3b4048', '#f28080', '#4ec27b', '#e9ac4a', '#7cb7f5', '#d39af0', '#5cc8d0', '#c9ced6'],
  ...['#7a828e', '#ff9c9c', '#7fe0a3', '#ffd07a', '#a6d0ff', '#e6bcff', '#8be4ea', '#ffffff'],
];
const CUBE = [0, 95, 135, 175, 215, 255];

/** Look of the text after "Select Graphic Rendition" with these numbers. */
export function styleAfter(before: TextStyle, numbers: readonly number[]): TextStyle {
  let look = before;
  for (let i = 0; i < numbers.length; i++) {
    const number = numbers[i] as number;
    if (number === 0) look = PLAIN;
    else if (number === 1) look = { ...look, isBold: true };
    else if (number === 22) look = { ...look, isBold: false };
    else if (number === 4 || number === 24) look = { ...look, isUnderlined: number === 4 };
    else if (number === 7 || number === 27) look = { ...look, isInverse: number === 7 };
    else if (number === 38 || number === 48) {
      const isIndexed = numbers[i + 1] === 5;
      const color = isIndexed ? indexed(numbers[i + 2] ?? 0) : `rgb(${numbers.slice(i + 2, i + 5).join(' ')})`;
      look = number === 38 ? { ...look, color } : { ...look, back: color };
      i += isIndexed ? 2 : 4;
    } else if (number === 39) look = { ...look, color: '' };
    else if (number === 49) look = { ...look, back: '' };
    else if (number >= 30 && number <= 37) look = { ...look, color: indexed(number - 30) };
    else if (number >= 40 && number <= 47) look = { ...look, back: indexed(number - 40) };
    else if (number >= 90 && number <= 97) look = { ...look, color: indexed(number - 82) };
    else if (number >= 100 && number <= 107) look = { ...look, back: indexed(number - 92) };
  }
  return look;
}

/** Colour of xterm's 256: 16 named ones, a cube of 6 by 6 by 6, and 24 greys. */
function indexed(index: number): string {
  const named = NAMED[index];
  if (named !== undefined) return named;
  if (index >= 232) return `rgb(${[0, 0, 0].fill(8 + 10 * (index - 232)).join(' ')})`;
  const place = index - 16;
  return `rgb(${[place / 36, (place / 6) % 6, place % 6].map((part) => CUBE[Math.floor(part)]).join(' ')})`;
}
