/** Lets one process at a time install and build in a folder. Only Node's own modules: nothing else may be there yet. */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';

export const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];
const ASK_MS = 200;
const TELL_MS = 5000;

/** Runs `work` once no other process holds `folder`/dist.lock. `onWait` is called repeatedly with the holder. */
export async function alone(folder, work, onWait) {
  const lock = join(folder, 'dist.lock');
  for (let waited = 0; !take(folder, lock); waited += ASK_MS) {
    const holder = holderOf(lock);
    if (holder !== undefined && !isAlive(holder)) {
      releaseLock(folder, lock); // it was killed
      continue;
    }
    if (holder !== undefined && waited % TELL_MS === 0) onWait(holder, lock);
    await new Promise((resolve) => setTimeout(resolve, ASK_MS));
  }
  const leave = () => releaseLock(folder, lock);
  // A caller that runs a child process has its own listener, and exits when the child has ended.
  const end = (signal) => process.listenerCount(signal) > 1 || process.exit(128 + constants.signals[signal]);
  for (const signal of SIGNALS) process.on(signal, end);
  process.once('exit', leave);
  try {
    removeLeftovers(folder);
    return await work();
  } finally {
    for (const signal of SIGNALS) process.off(signal, end);
    process.off('exit', leave);
    leave();
  }
}

/** A folder cannot be renamed to one that has a file in it, so the lock is there with its holder in it or not at all. */
function take(folder, lock) {
  const own = join(folder, `dist.lock.${process.pid}`);
  mkdirSync(own, { recursive: true });
  writeFileSync(join(own, 'pid'), String(process.pid));
  try {
    renameSync(own, lock);
    return true;
  } catch (error) {
    rmSync(own, { recursive: true, force: true });
    if (!['ENOTEMPTY', 'EEXIST', 'EPERM'].includes(error.code)) throw error;
    return false;
  }
}

/** Releases the lock atomically, so that no process finds it half removed. */
function releaseLock(folder, lock) {
  const own = join(folder, `dist.lock.${process.pid}`);
  try {
    renameSync(lock, own);
  } catch {
    // Another one was faster.
  }
  rmSync(own, { recursive: true, force: true });
}

function holderOf(lock) {
  try {
    return Number(readFileSync(join(lock, 'pid'), 'utf8'));
  } catch {
    return undefined; // given back in this moment
  }
}

function isAlive(pid) {
  if (pid === process.pid) return false; // of one that had our number, as in a container that was started again
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return error.code === 'EPERM';
  }
}

/** Removes the folders of killed builds. The caller holds the lock. */
function removeLeftovers(folder) {
  for (const name of readdirSync(folder)) {
    if (/^dist(-\w+)?(\.old)?\.\d+$/.test(name)) rmSync(join(folder, name), { recursive: true, force: true });
  }
}
