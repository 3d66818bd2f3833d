/** Needs of tests that not every system meets. */
import { createServer } from 'node:net';
import type { TestOptions } from 'vitest';
import { skipFor } from './tiers.js';

const hasLoopbackRange = await new Promise<boolean>((resolve) => {
  const server = createServer().once('error', () => resolve(false));
  server.listen(0, '127.0.0.2', () => server.close(() => resolve(true)));
});

const NEEDS = {
  linux: [process.platform === 'linux', 'Linux'],
  posix: [
    process.platform !== 'win32',
    'signals, links, file modes, unix sockets or a shell, as Windows does not have them',
  ],
  loopback: [hasLoopbackRange, 'addresses of 127.0.0.0/8 besides 127.0.0.1'],
} as const;

export type Need = keyof typeof NEEDS;

/** Options of a test that is skipped, with the reason, on a system that does not meet the need. */
export function needsSystem(need: Need): TestOptions {
  const [isMet, text] = NEEDS[need];
  return skipFor(!isMet && `it needs ${text}`);
}

/** Files and folders below test/ that have a need as a whole. A single test uses `needsSystem`. */
const FILES: Readonly<Record<Need, readonly string[]>> = {
  linux: [
    'kube/node/process/',
    'kube/node/network/service-proxy',
    'cli/keel/journal',
    'e2e/soak',
    'e2e/interop/patroni',
  ],
  posix: [
    'store/storage/wal/kill',
    'docs/',
    'cli/transfer/commands',
    'cluster/supervisor',
    'cluster/left-behind',
    'cluster/tls',
    'e2e/package',
    'e2e/kill',
  ],
  loopback: ['kube/node/network/dns-and-ingress', 'kube/app/address-ranges', 'client/transport/names'],
};

/** @param file path from the root, with slashes */
export function needsOf(file: string): Need[] {
  const needs = Object.keys(FILES) as Need[];
  return needs.filter((need) => FILES[need].some((start) => file.startsWith(`test/${start}`)));
}
