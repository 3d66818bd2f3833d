import { availableParallelism, cpus } from 'node:os';
import { kubernetesWork } from './kubernetes/work.js';
import { judge } from './limit.js';
import { measure, warmUp } from './measure.js';
import type { BenchOptions } from './options.js';
import { isSweep } from './options.js';
import { requestWork } from './requests/work.js';
import type { Measured } from './results/measured.js';
import { resultOfRun, resultOfSweep } from './results/measured.js';
import type { Result } from './results/result.js';
import type { Session, Store } from './store.js';
import { ownStore, runningStore } from './store.js';
import { sweep } from './sweep.js';
import { tell } from './text.js';
import type { Run, Work } from './work.js';

/** Opens the stores, and measures them. @param keel path of this program */
export async function runBench(
  options: BenchOptions,
  keel: string,
  session: Session,
): Promise<Measured & { work: Work }> {
  const { load } = options;
  if (load.work !== 'kubernetes' && isSweep(load)) {
    const work = requestWork(load);
    const stores = await warmStores(work, options, keel, session);
    return { work, ...(await resultOfSweep(stores, await sweep(load, stores))) };
  }
  const work: Work = load.work === 'kubernetes' ? kubernetesWork(load) : requestWork(load);
  const stores = await warmStores(work, options, keel, session);
  const slices = await measure(work, stores);
  const outcomes = load.p99LimitMs && !session.signal.aborted ? judge(load, stores, slices) : [];
  return { work, ...(await resultOfRun(work.rows, stores, slices, outcomes)) };
}

async function warmStores<R extends Run>(
  work: Work<R>,
  options: BenchOptions,
  keel: string,
  session: Session,
): Promise<Store<R>[]> {
  const { target, etcd } = options;
  tell(work.title);
  const stores = [
    await (target === null
      ? ownStore('Keel', [process.execPath, keel, 'server'], work, options, session)
      : runningStore(target, work, session)),
  ];
  try {
    if (etcd !== undefined) stores.push(await ownStore('etcd', [etcd], work, options, session));
  } catch (err) {
    // The user still gets the figures of the first store.
    session.errors.push((err as Error).message);
  }
  session.signal.throwIfAborted();
  await warmUp(stores);
  session.signal.throwIfAborted();
  return stores;
}

/** Leaves out the credentials, since people pass results on. */
export function settingsOf({ load, target, members, hasTls, dir }: BenchOptions): Result['settings'] {
  return {
    ...load,
    ...(load.work !== 'kubernetes' && { faults: load.faults.map(({ text }) => text) }),
    ...(target === null ? { members, hasTls, dir } : { endpoints: target.endpoints }),
    machine: `${availableParallelism()} cores of ${cpus()[0]?.model ?? process.arch}, Node ${process.versions.node}`,
  };
}
