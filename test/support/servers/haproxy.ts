import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { findProgram } from '../programs/binaries.js';

export interface HaproxyOptions {
  /** The directory of the configuration, and of the files that `bind` names. */
  readonly dir: string;
  /** The address, and any options for TLS. */
  readonly bind: string;
  /** The page that a member must pass. */
  readonly check: string;
  readonly endpoints: readonly string[];
}

/** Starts HAProxy until the test ends. It sends new TCP connections to the first healthy member, and leaves open ones where they are. */
export function startHaproxy({ dir, bind, check, endpoints }: HaproxyOptions): ChildProcess {
  const config = [
    'defaults',
    ...['mode tcp', 'timeout connect 5s', 'timeout check 5s', 'timeout client 1m', 'timeout server 1m'],
    'listen store',
    ...[`bind ${bind}`, 'maxconn 400', 'balance first', `option httpchk GET ${check}`],
    ...endpoints.map((endpoint, i) => `server m${i + 1} ${endpoint} check inter 500ms fall 2 rise 2`),
  ];
  writeFileSync(join(dir, 'haproxy.cfg'), `${config.join('\n')}\n`);
  const haproxy = spawn(findProgram('haproxy') as string, ['-db', '-f', 'haproxy.cfg'], {
    cwd: dir,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  onTestFinished(() => void haproxy.kill('SIGKILL'));
  return haproxy;
}
