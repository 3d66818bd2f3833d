/** Reports to Ingresses: their address as status, and rules that lead nowhere as events. */
import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '../../../api/object.js';
import type { ControllerContext } from '../../../kit/index.js';
import { INGRESSES, isNotFound, keyOf, splitKey } from '../../../kit/index.js';
import type { IngressRules } from './ingress-rules.js';

/** Delay before rules are judged: an Ingress and the objects it needs are often created one after the other. */
const SETTLE_MS = 300;

/** @param own entry of status.loadBalancer.ingress: `{ ip, ports }` */
export function startReports(
  { client, recorder, queue: newQueue }: ControllerContext,
  rules: IngressRules,
  own: JsonObject,
): { stop(): Promise<void> } {
  const queue = newQueue('ingress');
  const events = recorder('keel-ingress');
  /** Problems that were already reported, by key of the Ingress. */
  const reported = new Map<string, Set<string>>();

  async function report(key: string): Promise<void> {
    const { namespace, name } = splitKey(key);
    const ingress = rules.ingresses.get(namespace, name);
    if (ingress === undefined || !rules.isOurs(ingress)) return void reported.delete(key);
    const before = reported.get(key);
    const problems = rules.problemsOf(ingress);
    reported.set(key, new Set(problems.map((one) => one.message)));
    for (const { reason, message } of problems) {
      if (!before?.has(message)) events.event(ingress, 'Warning', reason, message);
    }
    const body = { metadata: { uid: ingress.metadata.uid }, status: { loadBalancer: { ingress: [own] } } };
    if (isDeepStrictEqual(ingress.status.loadBalancer?.ingress, [own])) return;
    try {
      await client.resource(INGRESSES).patch(namespace, name, 'merge', body, { subresource: 'status' });
    } catch (err) {
      if (!isNotFound(err)) throw err;
    }
  }

  const end = rules.onChange((ingress) => queue.addAfter(keyOf(ingress), SETTLE_MS));
  queue.run(1, report);
  return {
    async stop() {
      end();
      await queue.shutDown();
    },
  };
}
