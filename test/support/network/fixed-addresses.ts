import type { Server } from 'node:net';
import { afterAll, beforeAll } from 'vitest';
import { sleep } from '../servers/member-process.js';
import { listen } from './ports.js';

/** The process that listens on this port owns the addresses. The port is below those that tests get. */
const LOCK_PORT = 9_999;
const PATIENCE_MS = 900_000;

/**
 * For a file of tests that listen at addresses which are written down in it: another run on this machine that has come to
 * the same file waits until this one is through.
 * @param address one of them, in 127.0.0.0/8
 */
export function takeAddresses(address: string): void {
  let holder: Server | undefined;
  beforeAll(async () => {
    for (holder = await listen(LOCK_PORT, address); holder === undefined; holder = await listen(LOCK_PORT, address)) {
      await sleep(100);
    }
  }, PATIENCE_MS);
  afterAll(() => void holder?.close());
}
