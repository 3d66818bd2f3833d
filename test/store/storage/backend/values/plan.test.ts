import { describe, expect, test } from 'vitest';
import { plan } from '../../../../../src/store/storage/backend/values/plan.js';
import { entry } from './value-rig.js';

interface Marks {
  readonly doubted?: number[];
  readonly stuck?: number[];
  readonly held?: number[];
}

/**
 * Plans for a store in which a full file has 800 bytes.
 * @param sizes `dead/size` or the size of each file; the files are numbered from 1
 * @returns the files to work on, with a star behind the worst
 */
function planned(sizes: string, { doubted = [], stuck = [], held = [] }: Marks = {}): string {
  const files = sizes.split(' ').map((file, i) => {
    const [size, dead] = file.split('/').map(Number).reverse();
    return entry(i + 1, i, i, size!, dead);
  });
  const isHeld = (number: number) => held.includes(number);
  const next = plan({ files, fileBytes: 800, doubted: new Set(doubted), stuck: new Set(stuck), isHeld });
  if (next === null) return 'nothing';
  const sources = next.sources.map((file) => `${file.number}${file === next.worst ? '*' : ''}`);
  return `${next.isMerge ? 'merge' : 'free'} ${sources.join(' ')}`;
}

describe('a plan that frees bytes', () => {
  test.each<[string, string, string, Marks?]>([
    ['leaves a file that is less than a third dead', '199/600', 'nothing'],
    ['takes a file that is a third dead', '200/600', 'free 1*'],
    ['takes the largest dead share first', '400/800 500 150/200 500 300/600', 'free 3*'],
    ['takes the older of two equal files', '300/600 500 100/200', 'free 1*'],
    ['takes dead files together, without live neighbours', '50 200/200 300/300 200/200 50', 'free 2* 3 4'],
    ['takes dead files up to the last one', '500 200/200 200/200', 'free 2* 3'],
    ['counts a file with more dead bytes than its size as dead', '50 300/200 50', 'free 2*'],
    ['adds sparse and small neighbours on both sides', '100 99 100/300 500/600 99 100/300 100', 'free 2 3 4* 5 6'],
    ['adds neighbours up to the size of a full file', '50 200/600 600/900 50', 'free 1 2 3* 4'],
    ['adds no neighbour beyond the size of a full file', '51 200/600 600/900 50', 'free 2 3* 4'],
    ['adds no neighbour that a reader keeps', '50 300/600 50', 'free 1 2*', { held: [3] }],
    ['leaves a file that a reader keeps while less than two thirds are dead', '399/600', 'nothing', { held: [1] }],
    ['takes a file that a reader keeps once two thirds are dead', '400/600', 'free 1*', { held: [1] }],
    ['skips a file for which there is no room', '500/600 500 300/600', 'free 3*', { stuck: [1] }],
    ['takes a doubted file before sparse ones', '500/600 500 600', 'free 3*', { doubted: [3] }],
    ['takes dead files before a doubted one', '600/600 500 1/600', 'free 1*', { doubted: [3] }],
  ])('%s', (_, sizes, expected, marks) => {
    expect(planned(sizes, marks)).toBe(expected);
  });
});

describe('a plan that merges files', () => {
  const times = (count: number, size: number) => new Array(count).fill(size).join(' ');

  test.each<[string, string, string, Marks?]>([
    ['allows 16 files and four more for each full file of bytes', times(32, 100), 'nothing'],
    ['takes the first of equal pairs when there are more files', times(33, 100), 'merge 1* 2'],
    ['takes the smallest pair', `${times(20, 110)} 100 120 105 104 ${times(20, 110)}`, 'merge 23* 24'],
    ['takes the last pair if that is the smallest', `${times(40, 110)} 100`, 'merge 40* 41'],
    ['adds the small neighbours of the pair', `${times(33, 100)} 99 10 10 99 100`, 'merge 34 35* 36 37'],
    ['gives up if there is no room', times(33, 100), 'nothing', { stuck: [1] }],
  ])('%s', (_, sizes, expected, marks) => {
    expect(planned(sizes, marks)).toBe(expected);
  });
});
