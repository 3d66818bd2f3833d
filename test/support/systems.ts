/** Needs of tests that not every system meets. */
import { createServer } from 'node:net';

const hasLoopbackRange = await new Promise<boolean>((resolve) => {
  const server = createServer().once('error', () => resolve(false));
  server.listen(0, '127.0.0.2', () => server.close(() => resolve(true)));
});

const NEEDS = {
  linux: [process.platform === 'linux', 'Linux'],
  posix: [process.platform !== 'win32', 'signals, file modes, unix sockets or a shell, which Windows lacks'],
  loopback: [hasLoopbackRange, 'addresses of 127.0.0.0/8 besides 127.0.0.1'],
} as const;

export type Need = keyof typeof NEEDS;

/** For `skipIf`. Says on the terminal what is left out and why. */
export function lacks(need: Need, what: string): boolean {
  const [isMet, text] = NEEDS[need];
  if (!isMet) console.warn(`SKIPPED ${what}: needs ${text}`);
  return !isMet;
}
