/** Both ends of `keel cluster up --detach`: the command starts itself again in a session of its own, and waits for its report. */

import { spawn } from 'node:child_process';
import { closeSync } from 'node:fs';
import { makeFolderDurably } from '../../../base/util/files/durable-file.js';
import type { ClusterConfig, Supervisor } from '../../../cluster/index.js';
import { mustNotRun } from '../../../cluster/index.js';
import { programPath } from '../../common/hints.js';
import { followLog } from './logs.js';
import { openLog, show } from './output.js';
import { pasteable } from './pasteable.js';

const DETACHED = 'KEEL_SUPERVISED_DETACHED';

type Outcome = 'serves' | 'serves without kube' | 'ended' | { readonly refusal: string };

/** @returns whether this process is the detached one. Its children do not inherit the mark. */
export function takeDetachedMark(): boolean {
  const isDetached = process.env[DETACHED] === '1';
  delete process.env[DETACHED];
  return isDetached;
}

export async function detach({ file, dataDir }: ClusterConfig, args: readonly string[]): Promise<void> {
  await mustNotRun(dataDir);
  makeFolderDurably(dataDir);
  const log = openLog(dataDir);
  const child = spawn(process.execPath, [...process.execArgv, programPath('keel'), 'cluster', ...args], {
    stdio: ['ignore', log, log, 'ipc'],
    detached: true,
    windowsHide: true,
    env: { ...process.env, [DETACHED]: '1' },
  });
  closeSync(log);
  let outcome = null as Outcome | null;
  child.once('message', (message: Outcome) => (outcome = message));
  for (const event of ['exit', 'error']) child.once(event, () => (outcome ??= 'ended'));
  await followLog(dataDir, show, async () => outcome === null);
  if (outcome === 'ended') throw new Error('the cluster has not started; the lines above say why');
  if (child.connected) child.disconnect();
  child.unref();
  if (typeof outcome === 'object') throw new Error(outcome?.refusal);
  const commands = '"keel cluster logs" shows its output; "keel cluster stop" stops it';
  if (outcome !== 'serves') throw new Error(`the Kubernetes API has not started, but the store serves; ${commands}`);
  show(pasteable(`keel: the cluster serves in the background; ${commands}`, file));
}

/** The log may belong to a cluster that was started at the same moment, so a refused start is not written there. */
export function reportRefusal({ message }: Error): void {
  process.send?.({ refusal: message } satisfies Outcome, () => {});
}

/** A cluster that does not come to serve, or whose command is interrupted before that, stops again. */
export async function reportToStarter(supervisor: Supervisor, isComplete: Promise<boolean>): Promise<void> {
  const stop = (): void => void supervisor.stop();
  if (!process.connected) return stop();
  process.once('disconnect', stop);
  try {
    await supervisor.untilServes();
    const outcome: Outcome = (await isComplete) ? 'serves' : 'serves without kube';
    process.off('disconnect', stop).send?.(outcome, () => {});
  } catch (err) {
    process.stdout.write(`keel: ${(err as Error).message}\n`);
    stop();
  }
}
