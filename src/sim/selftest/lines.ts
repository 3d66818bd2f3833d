/** `node dist/sim/selftest/lines.js [flags of npm run sim]`: runs seeds, and prints the lines that read or free stored values and never ran. */
import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';

const FOLDERS = /store\/(storage\/backend|mvcc\/read)\/.*/;

/** Returns the numbers and texts of the lines whose first word was never run. */
function missedLines({ url, functions }: Profiler.ScriptCoverage): string[] {
  const text = readFileSync(new URL(url), 'utf8');
  const wasRun = new Uint8Array(text.length);
  // V8 lists an outer range before the ranges within it.
  for (const { startOffset, endOffset, count } of functions.flatMap(({ ranges }) => ranges)) {
    wasRun.fill(Math.min(count, 1), startOffset, endOffset);
  }
  let offset = 0;
  return text.split('\n').flatMap((line, i) => {
    const isMissed = /^\s*[\w#]/.test(line) && wasRun[offset + line.search(/\S/)] === 0;
    offset += line.length + 1;
    return isMissed ? [`${FOLDERS.exec(url)![0]}:${i + 1}: ${line.trim()}`] : [];
  });
}

// V8 counts only in code that is loaded afterwards.
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
await import('./main.js');
const { result } = await session.post('Profiler.takePreciseCoverage');
// The backend in memory stores nothing.
const scripts = result.filter(({ url }) => FOLDERS.test(url) && !url.endsWith('/memory-backend.js'));
const missed = scripts.flatMap(missedLines);
process.stdout.write(
  [`${missed.length} built lines of the backend and of reads were not run`, ...missed, ''].join('\n'),
);
