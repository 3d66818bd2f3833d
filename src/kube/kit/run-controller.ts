/**
 * Frame of a controller: changes of objects queue keys, and `sync` compares the state behind a key with what it should
 * be. Work begins once all informers have their first list.
 */
import { optionCheck } from '../../base/util/objects/option-check.js';
import { clearInterval, setInterval } from '../../base/util/time/real-timers.js';
import { TIMEOUT_MS_MAX } from '../../base/util/time/timeout.js';
import type { KubeObject } from '../api/object.js';
import type { Controller, ControllerContext, Informer, WorkQueue } from './api.js';
import { isConflict } from './api-status-error.js';
import { keyOf, splitKey } from './informer.js';

export interface Source {
  whenSynced(): Promise<void>;
  /** @returns function that removes the handlers */
  follow(add: (key: string) => void): () => void;
}

interface Change<T> {
  /** State before an update. */
  readonly old?: T;
  readonly isDeleted: boolean;
}

/**
 * Queues keys when an object is added, changed or deleted.
 * @param keysOf receives the object, or its last state if it was deleted. Default: the object's own key
 */
export function on<T extends KubeObject>(
  informer: Informer<T>,
  keysOf: (object: T, change: Change<T>) => Iterable<string> = (object) => [keyOf(object)],
): Source {
  return {
    whenSynced: () => informer.whenSynced(),
    follow(add) {
      const tell = (object: T, change: Change<T>) => {
        for (const key of keysOf(object, change)) add(key);
      };
      return informer.onChange({
        add: (object) => tell(object, { isDeleted: false }),
        update: (old, object) => tell(object, { isDeleted: false, old }),
        delete: (object) => tell(object, { isDeleted: true }),
      });
    },
  };
}

/** Waits for an informer that `sync` reads, and queues nothing. */
export function reads(informer: Informer): Source {
  return on(informer, () => []);
}

/**
 * Returns the informer's object with this key.
 * @throws Error if the informer lacks it only because the server cannot read it: undefined would mean deleted
 */
export function lookUp<T extends KubeObject>(informer: Informer<T>, key: string): T | undefined {
  const { namespace, name } = splitKey(key);
  const object = informer.get(namespace, name);
  if (object === undefined && informer.unreadable?.(namespace).includes(key)) {
    throw new Error(`${informer.gvr.plural} ${key} exists, but cannot be read by the server`);
  }
  return object;
}

/** Returns the shortest of the given times that are still to come, for `sync` to return. */
export function soonest(waits: readonly (number | undefined)[]): number | undefined {
  const due = waits.filter((ms): ms is number => ms !== undefined && ms > 0 && Number.isFinite(ms));
  return due.length === 0 ? undefined : Math.min(...due);
}

export interface ControllerParts {
  readonly name: string;
  readonly sources: readonly Source[];
  /** Default 1. */
  readonly workers?: number;
  /** Default: a queue of its own. */
  readonly queue?: WorkQueue;
  /** May return the ms after which to look at the key again. */
  readonly sync: (key: string) => Promise<number | undefined> | Promise<void>;
  /** Called when the controller stops, before the work in progress has ended. */
  readonly stop?: () => void;
}

const checkParts = optionCheck<ControllerParts>(
  'runController',
  { name: true, sources: true, workers: true, queue: true, sync: true, stop: true },
  { aliases: { reconcile: 'sync', concurrency: 'workers', maxConcurrentReconciles: 'workers' } },
);

/** Runs a controller until its stop(), and keeps the process alive that long, also while the server is away. */
export function runController(context: ControllerContext, parts: ControllerParts): Controller {
  checkParts(parts);
  const { name, sources, workers = 1, queue = context.queue(name), sync, stop } = parts;
  if (typeof sync !== 'function' || !Array.isArray(sources) || sources.some((source) => !source?.follow)) {
    throw new TypeError('runController needs sync, a function, and sources, such as [on(informer)]');
  }
  if (!(workers >= 1)) throw new TypeError(`runController: workers must be 1 or more, not ${workers}`);
  const alive = setInterval(() => {}, TIMEOUT_MS_MAX);
  let isStopped = false;
  const unfollow = sources.map((source) => source.follow((key: string) => queue.add(key)));
  void Promise.all(sources.map((source) => source.whenSynced())).then(() => {
    if (isStopped) return;
    queue.run(workers, async (key) => {
      try {
        const again = await sync(key);
        if (typeof again === 'number') queue.addAfter(key, again);
      } catch (err) {
        // Another client changed the object, and the informer will show it soon: retry without a log entry.
        if (!isConflict(err)) throw err;
        queue.addRateLimited(key);
      }
    });
  });
  return {
    name,
    async stop() {
      isStopped = true;
      clearInterval(alive);
      for (const off of unfollow) off();
      try {
        stop?.();
      } finally {
        await queue.shutDown();
      }
    },
  };
}
