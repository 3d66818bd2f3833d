/** Tells unbound claims (WaitForFirstConsumer) the pod's node and waits until they are bound, before the pod is. */

import type { Pod } from '../api/api-types.js';
import { claimsOf } from '../api/pod-claims.js';
import type { ControllerContext } from '../kit/index.js';
import { PERSISTENT_VOLUME_CLAIMS, sleep } from '../kit/index.js';

const SELECTED_NODE = 'volume.kubernetes.io/selected-node';
const WAIT_MS = 30_000;
const POLL_MS = 100;

/** @throws Error if a claim is not bound within WAIT_MS */
export async function bindClaims(
  { client, informers, clock }: ControllerContext,
  pod: Pod,
  node: string,
): Promise<void> {
  const { namespace = '' } = pod.metadata;
  const claims = informers.of(PERSISTENT_VOLUME_CLAIMS);
  const unbound = (): string[] =>
    claimsOf(pod).filter((name) => {
      const claim = claims.get(namespace, name);
      return claim !== undefined && claim.status.phase !== 'Bound';
    });
  for (const name of unbound()) {
    if (claims.get(namespace, name)?.metadata.annotations?.[SELECTED_NODE] === node) continue;
    const body = { metadata: { annotations: { [SELECTED_NODE]: node } } };
    await client.resource(PERSISTENT_VOLUME_CLAIMS).patch(namespace, name, 'merge', body);
  }
  const until = clock.elapsed() + WAIT_MS;
  while (unbound().length > 0) {
    if (clock.elapsed() >= until) throw new Error(`claims were not bound within ${WAIT_MS / 1000} s: ${unbound()}`);
    await sleep(clock, POLL_MS);
  }
}
