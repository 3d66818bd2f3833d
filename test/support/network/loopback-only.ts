import { spawnSync } from 'node:child_process';

/** Runs the command behind it in a new network namespace, whose only interface is loopback. */
export const LOOPBACK_ONLY = [
  'unshare',
  '--map-root-user',
  '--net',
  'sh',
  '-c',
  'ip link set lo up && exec "$@"',
  'sh',
];

/** Returns why such a namespace cannot be made here, or undefined. */
export function noNamespace(): string | undefined {
  if (spawnSync(LOOPBACK_ONLY[0]!, [...LOOPBACK_ONLY.slice(1), 'true']).status === 0) return undefined;
  return 'it needs a network namespace of its own (Linux, `unshare --map-root-user --net` and `ip`)';
}
