/** HorizontalPodAutoscaler controller: adjusts the size of each target to its load, every 15 s. */

import type { Pod } from '../../api/api-types.js';
import type { LabelSelector } from '../../api/selectors/selectors.js';
import { matchesLabels } from '../../api/selectors/selectors.js';
import type { StartController } from '../../kit/index.js';
import { AUTOSCALERS, keyOf, on, PODS, reads, runController, splitKey } from '../../kit/index.js';
import { isTerminating } from '../pods.js';
import { semanticallyEqual } from '../semantic-equality.js';
import { writeStatus } from '../write-status.js';
import { Written } from '../written-objects.js';
import { History } from './pace.js';
import { syncAutoscaler } from './sync.js';

const NAME = 'horizontal-pod-autoscaler-controller';
const PERIOD_MS = 15_000;

/** State of an autoscaler that is not in its object. */
interface Memory {
  readonly uid: string | undefined;
  readonly history: History;
  /** Selector of the target's pods, as last read. */
  selector?: LabelSelector;
}

export const startAutoscalers: StartController = (context) => {
  const { client, clock } = context;
  const autoscalers = context.informers.of(AUTOSCALERS);
  const pods = context.informers.of(PODS);
  const queue = context.queue(NAME);
  const written = new Written(autoscalers);
  const events = context.recorder('horizontal-pod-autoscaler');
  const memories = new Map<string, Memory>();

  function claimants(namespace: string, mine: readonly Pod[]): string[] {
    const claims = ([key, { selector }]: [string, Memory]): boolean =>
      selector !== undefined &&
      splitKey(key).namespace === namespace &&
      mine.some((pod) => matchesLabels(selector, pod.metadata.labels));
    return [...memories].filter(claims).map(([key]) => key);
  }

  return runController(context, {
    name: NAME,
    queue,
    sources: [
      written,
      reads(pods),
      // Changes of the status are our own: reacting to them would never end.
      on(autoscalers, (now, { old }) =>
        old !== undefined && semanticallyEqual(old.spec, now.spec) ? [] : [keyOf(now)],
      ),
    ],
    workers: 5,
    async sync(key) {
      const object = written.get(key);
      if (object === undefined || isTerminating(object)) return void memories.delete(key);
      const { uid, namespace = '' } = object.metadata;
      const known = memories.get(key);
      const memory: Memory = known?.uid === uid && known !== undefined ? known : { uid, history: new History() };
      memories.set(key, memory);
      try {
        const status = await syncAutoscaler(object, {
          client,
          events,
          now: clock.now(),
          history: memory.history,
          pods: pods.list(namespace),
          claim(selector, mine) {
            memory.selector = selector;
            return claimants(namespace, mine);
          },
        });
        written.put(await writeStatus(client.resource(AUTOSCALERS), object, status));
      } finally {
        queue.addAfter(key, PERIOD_MS);
      }
    },
  });
};
