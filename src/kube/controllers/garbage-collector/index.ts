/**
 * Deletes objects whose owners are gone, and dependents before their owner in a foreground deletion. Source: Kubernetes
 * garbage collection.
 */
import type { StartController } from '../../kit/index.js';
import { runController } from '../../kit/index.js';
import { Collector } from './collector.js';

const NAME = 'garbage-collector-controller';
const WORKERS = 20;

export const startGarbageCollector: StartController = (context) => {
  const queue = context.queue(NAME);
  const collector = new Collector(context, context.recorder(NAME), queue);
  return runController(context, {
    name: NAME,
    queue,
    sources: [collector.monitors],
    workers: WORKERS,
    sync: (key) => collector.sync(key),
  });
};
