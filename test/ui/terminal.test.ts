/** The terminal of the page, without a browser: what programs send, and what is seen then. */
import { describe, expect, test } from 'vitest';
import { Emulator } from '../../src/ui/terminal/emulator.js';
import { charactersOf } from '../../src/ui/terminal/keys.js';
import type { Line } from '../../src/ui/terminal/screen.js';

const textOf = (line: Line): string =>
  line
    .map(({ text }) => text)
    .join('')
    .trimEnd();

/** Lines of a terminal of 10 columns and 4 rows after this output, and its cursor. */
function shown(...outputs: readonly string[]) {
  const answers: string[] = [];
  const emulator = new Emulator(10, 4, (text) => void answers.push(text));
  for (const output of outputs) emulator.write(output);
  const { lines, past, x, y } = emulator.screen;
  return { lines: lines.map(textOf), past: past.map(textOf), at: [x, y], answers, emulator };
}

describe('the terminal emulator', () => {
  test.each([
    ['a prompt that is typed over', ['$ lx\b \bs\r\n'], ['$ ls', '', '', '']],
    ['a line that is too long', ['0123456789ab'], ['0123456789', 'ab', '', '']],
    ['tabs', ['a\tb'], ['a       b', '', '', '']],
    ['places and erasures', ['one\r\ntwo\r\nthree\x1b[2;2H\x1b[K\x1b[1;1HO'], ['One', 't', 'three', '']],
    ['a sequence that arrives in pieces', ['a\x1b', '[3', '1mb\x1b]0;ti', 'tle\x07c'], ['abc', '', '', '']],
    ['inserted and deleted characters', ['abcdef\x1b[3G\x1b[2@\x1b[1G\x1b[P'], ['b  cdef', '', '', '']],
    [
      'lines that scroll between two that stay',
      ['top\x1b[4;1Hend\x1b[2;3r\x1b[2;1Ha\r\nb\r\nc'],
      ['top', 'b', 'c', 'end'],
    ],
    ['inserted and deleted lines', ['a\r\nb\r\nc\x1b[2;1H\x1b[L\x1b[1;1H\x1b[M'], ['', 'b', 'c', '']],
    ['a frame of lines', ['\x1b(0lqk\x1b(B l'], ['┌─┐ l', '', '', '']],
    ['wide characters and accents', ['日本e\u0301x'], ['日本e\u0301x', '', '', '']],
    ['unknown and broken sequences', ['\x1b[>4;1m\x1b[?12h\x1b\x01a\x1b\\b'], ['ab', '', '', '']],
  ])('%s', (_, outputs, lines) => {
    expect(shown(...outputs).lines).toEqual(lines);
  });

  test('keeps lines that scroll off the top', () => {
    const { lines, past } = shown('1\r\n2\r\n3\r\n4\r\n5\r\n6');
    expect({ lines, past }).toEqual({ lines: ['3', '4', '5', '6'], past: ['1', '2'] });
  });

  test('restores the screen after a full-screen program', () => {
    const { emulator } = shown('$ less', '\x1b[?1049h\x1b[H1\r\n2\r\n3\r\n4\r\n5');
    expect(emulator.screen.lines.map(textOf)).toEqual(['2', '3', '4', '5']);
    emulator.write('\x1b[?1049l!');
    expect(emulator.screen.lines.map(textOf)).toEqual(['$ less!', '', '', '']);
    expect(emulator.screen.past).toEqual([]);
  });

  test("keeps the cursor's line visible when it shrinks", () => {
    const { emulator } = shown('1\r\n2\r\n3');
    emulator.screen.resize(5, 2);
    expect(emulator.screen.lines.map(textOf)).toEqual(['2', '3']);
    emulator.write('4\r\n5');
    expect(emulator.screen.lines.map(textOf)).toEqual(['34', '5']);
  });

  test('applies colours and bold', () => {
    const { emulator } = shown('\x1b[1;31ma\x1b[0;48;5;196mb\x1b[m\x1b[38;2;1;2;3mc\x1b[7;39md');
    const looks = emulator.screen.lines[0]?.slice(0, 4).map(({ look }) => look);
    expect(looks).toMatchObject([
      { color: '#f28080', isBold: true },
      { color: '', back: 'rgb(255 0 0)', isBold: false },
      { color: 'rgb(1 2 3)', back: '' },
      { color: '', isInverse: true },
    ]);
  });

  test('answers a query for the cursor position', () => {
    expect(shown('ab\x1b[6n').answers).toEqual(['\x1b[1;3R']);
  });
});

test("terminal keys send xterm's sequences, and some are left to the browser", () => {
  const press = (key: string, held = '', hasApplicationArrows = false): string => {
    const [ctrlKey, altKey, shiftKey] = ['ctrl', 'alt', 'shift'].map((name) => held.includes(name)) as [
      boolean,
      boolean,
      boolean,
    ];
    return charactersOf({ key, ctrlKey, altKey, shiftKey, metaKey: false }, hasApplicationArrows);
  };
  expect([press('Enter'), press('Backspace'), press('c', 'ctrl'), press('b', 'alt')]).toEqual([
    '\r',
    '\x7f',
    '\x03',
    '\x1bb',
  ]);
  expect([press('ArrowUp'), press('ArrowUp', '', true), press('ArrowLeft', 'ctrl')]).toEqual([
    '\x1b[A',
    '\x1bOA',
    '\x1b[1;5D',
  ]);
  expect([press('a'), press('é'), press('v', 'ctrl'), press('Tab', 'shift'), press('@', 'ctrl alt')]).toEqual([
    '',
    '',
    '',
    '',
    '',
  ]);
});
