/** Informers of other people's Kubernetes clients, against `keel kube`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { KEEL_PROGRAM } from '../../support/programs/binaries.js';
import type { ClientProgram } from './programs.js';

/** A program prints this for each of its informers. */
const SEEN = ['add 1', 'update 2', 'delete 2'];
/** Includes the start of a JVM on a busy machine, and the 30 s after which a program gives up. */
const PROGRAM_MS = 120_000;

/**
 * Runs a program whose informers are to see the changes of a ConfigMap made after their start.
 * @returns what is wrong, or undefined
 */
export async function runInformer(program: ClientProgram, cache: string): Promise<string | undefined> {
  const dir = mkdtempSync(join(tmpdir(), 'keel-informer-'));
  const kube = spawn(process.execPath, [KEEL_PROGRAM, 'kube', `--data-dir=${dir}`, '--secure-port=0'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(kube, 'exit');
  try {
    let isReady = false;
    for await (const line of createInterface(kube.stdout)) {
      isReady = line.includes('KUBECONFIG=');
      if (isReady) break;
    }
    if (!isReady) return 'keel kube did not start';
    const { said, errors } = await outputOf(program.run(join(cache, program.name)), join(dir, 'admin.kubeconfig'));
    const lines = said.trim().split('\n');
    const seen = lines.length % SEEN.length === 0 && lines.every((line, i) => line === SEEN[i % SEEN.length]);
    return seen ? undefined : `it saw ${JSON.stringify(lines)} instead of ${JSON.stringify(SEEN)}\n${errors}`;
  } finally {
    kube.kill();
    await ended;
    rmSync(dir, { recursive: true, force: true });
  }
}

async function outputOf([program, ...args]: readonly [string, ...string[]], kubeconfig: string) {
  const env = { ...process.env, KUBECONFIG: kubeconfig };
  const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'], timeout: PROGRAM_MS });
  let said = '';
  let errors = '';
  child.stdout.on('data', (chunk) => (said += chunk));
  child.stderr.on('data', (chunk) => (errors += chunk));
  await once(child, 'close');
  return { said, errors: errors.trim().split('\n').slice(-8).join('\n') };
}
