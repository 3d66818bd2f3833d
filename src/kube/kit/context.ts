import { optionCheck } from '../../base/util/objects/option-check.js';
import { guardedClock } from '../util/clock.js';
import { KeyQueue } from '../util/work-queue.js';
import type { ApiClient, ControllerContext, KubeClock, Logger } from './api.js';
import { ApiEventRecorder } from './event-recorder.js';
import { SharedInformers } from './informers.js';

export interface ContextOptions {
  readonly client: ApiClient;
  /** Default: the console. */
  readonly log?: Logger;
  /** The only namespace that informers watch; cluster-scoped resources are watched whole. Default: all. */
  readonly namespace?: string | undefined;
  readonly clock?: KubeClock;
  readonly random?: () => number;
}

const checkOptions = optionCheck<ContextOptions>(
  'controllerContext',
  { client: true, log: true, namespace: true, clock: true, random: true },
  { aliases: { logger: 'log', ns: 'namespace', watchNamespace: 'namespace' } },
);

/** Creates the context for controllers of a process. Stop the controllers first, then `informers`, then the client. */
export function controllerContext(options: ContextOptions): ControllerContext {
  checkOptions(options);
  const { client, log = console, namespace = '', clock = guardedClock(log), random = Math.random } = options;
  if (typeof namespace !== 'string') throw new TypeError('controllerContext: namespace must be the name of one');
  return {
    client,
    clock,
    log,
    random,
    informers: new SharedInformers(client, clock, log, random, namespace),
    recorder: (component) => new ApiEventRecorder({ client, clock, log, component }),
    queue: (name) => new KeyQueue(name, clock, log),
  };
}
