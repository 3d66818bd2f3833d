/** What the keeper needs both for a `keel server` and for a `keel kube`. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isRunning } from '../cluster/cluster-view.js';
import type { MemberProcess } from '../cluster/member-process.js';
import { DIST } from './dist.js';

export const KEEL = [process.execPath, join(DIST, 'cli', 'keel.js')];
const WAIT_MS = 60_000;
const POLL_MS = 20;

/** Waits until `isReady` holds or the process is killed. @throws Error with its output if it ends or is late */
export async function untilReady(process: MemberProcess, isReady: () => boolean | Promise<boolean>): Promise<void> {
  const isOver = await poll(async () => !isRunning(process.state) || (await isReady()) || undefined);
  const { name, failure } = process;
  if (isOver && failure === null) return;
  const reason = isOver ? `${name} ended with ${failure!.how}` : `${name} is not ready after ${WAIT_MS / 1000} s`;
  throw new Error([reason, ...(await process.lastLines())].join('\n'));
}

/** @returns the first result of `look` that is not undefined; undefined after a minute */
export async function poll<T>(look: () => Promise<T | undefined>): Promise<T | undefined> {
  for (const until = performance.now() + WAIT_MS; performance.now() < until; await sleep(POLL_MS)) {
    const found = await look();
    if (found !== undefined) return found;
  }
  return undefined;
}
