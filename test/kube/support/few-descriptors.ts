import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readdirSync } from 'node:fs';

/** Descriptors for the program that lifts the limit again. */
const SPARE = 32;

/** Lets this process open only `left` more files and sockets until `body` has ended. Linux only. */
export async function withFewDescriptors<T>(left: number, body: () => Promise<T>): Promise<T> {
  const limit = (...args: string[]): string =>
    execFileSync('prlimit', ['--pid', String(process.pid), ...args], { encoding: 'utf8' }).trim();
  const before = limit('--nofile', '--output', 'SOFT', '--noheadings');
  const highest = Math.max(...readdirSync('/proc/self/fd').map(Number));
  const held: number[] = [];
  limit(`--nofile=${highest + left + SPARE}:`);
  try {
    try {
      for (;;) held.push(openSync('/dev/null', 'r'));
    } catch {
      // These are all.
    }
    for (const fd of held.splice(0, left)) closeSync(fd);
    return await body();
  } finally {
    for (const fd of held) closeSync(fd);
    limit(`--nofile=${before}:`);
  }
}
