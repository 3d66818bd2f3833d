import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { ApiClient, ControllerContext, Gvr, Informer, InformerHandler } from '../../../src/kube/kit/index.js';
import { REAL_CLOCK } from '../../../src/kube/kit/index.js';
import { Scheduler } from '../../../src/kube/scheduler/scheduler.js';
import { node, pod } from './world.js';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A scheduler whose informers say what the test has them say. */
function scheduler() {
  const handlers = new Map<string, InformerHandler>();
  const bound: string[] = [];
  const client = {
    resource: () => ({ post: async (_: string, name: string) => void bound.push(name) }),
  } as unknown as ApiClient;
  const informer = ({ plural }: Gvr) =>
    ({
      whenSynced: async () => {},
      get: () => undefined,
      list: () => [],
      onChange(handler: InformerHandler) {
        handlers.set(plural, handler);
        return () => {};
      },
    }) as unknown as Informer;
  const context = {
    client,
    clock: REAL_CLOCK,
    log: nullLogger,
    informers: { of: informer },
    recorder: () => ({ event() {} }),
    random: () => 0,
  } as unknown as ControllerContext;
  const add = (plural: string, object: KubeObject): void => handlers.get(plural)?.add?.(object);
  return { scheduler: new Scheduler(context), add, bound };
}

test('a pod added while the last one is scheduled is scheduled next', async () => {
  const left: number[] = [];
  // Each time a little later, so that one of them meets the very moment.
  for (let later = 0; later < 12; later++) {
    const { scheduler: one, add, bound } = scheduler();
    one.start();
    await turn();
    add('nodes', node('n'));
    add('pods', pod('first'));
    for (let i = 0; i < later; i++) await null;
    add('pods', pod('second'));
    await turn();
    if (bound.length < 2) left.push(later);
    await one.stop();
  }
  expect(left).toEqual([]);
});
