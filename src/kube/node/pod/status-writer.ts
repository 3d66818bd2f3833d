/** Sends the status of pods to the API: only the latest of each, one request at a time, and nothing twice. */

import { isDeepStrictEqual } from 'node:util';
import type { Pod, PodStatus } from '../../api/api-types.js';
import type { JsonObject } from '../../api/object.js';
import type { ControllerContext } from '../../kit/index.js';
import { ApiStatusError, isNotFound, PODS, sleep } from '../../kit/index.js';
import { RESIZE_PENDING } from './resize.js';

const RETRY_MS = 1000;

interface Entry {
  /** Pod as last seen, which may be older than the last write. */
  pod: Pod;
  status: PodStatus;
  sent: PodStatus | null;
  /** Resource version of the last write. */
  version: number;
  sending: Promise<void> | null;
}

export class StatusWriter {
  readonly #context: Pick<ControllerContext, 'client' | 'clock' | 'log'>;
  readonly #entries = new Map<string, Entry>();
  #stopped = false;

  constructor(context: Pick<ControllerContext, 'client' | 'clock' | 'log'>) {
    this.#context = context;
  }

  /** @param pod as last seen, with the status that the API has */
  set(pod: Pod, status: PodStatus): void {
    if (this.#stopped) return;
    const uid = pod.metadata.uid ?? '';
    const entry = this.#entries.get(uid) ?? { pod, status, sent: null, version: 0, sending: null };
    this.#entries.set(uid, Object.assign(entry, { pod, status }));
    if (entry.sending === null && isDue(entry)) entry.sending = this.#send(uid, entry);
  }

  forget(uid: string): void {
    this.#entries.delete(uid);
  }

  /** Resolves when the status was sent, or cannot be sent. */
  async flush(uid: string): Promise<void> {
    await this.#entries.get(uid)?.sending;
  }

  stop(): void {
    this.#stopped = true;
    this.#entries.clear();
  }

  async #send(uid: string, entry: Entry): Promise<void> {
    const { client, clock, log } = this.#context;
    // Include changes made in the same turn of the event loop.
    await new Promise<void>((resolve) => setImmediate(resolve));
    const { name = '', namespace = '' } = entry.pod.metadata;
    while (isDue(entry) && this.#entries.get(uid) === entry) {
      const { status } = entry;
      try {
        const body = { metadata: { uid }, status: patchOf(status) };
        const pod = await client.resource(PODS).patch(namespace, name, 'strategic', body, { subresource: 'status' });
        entry.version = Number(pod.metadata.resourceVersion);
        entry.sent = status;
      } catch (err) {
        // Deleted, or replaced by a pod of the same name: nothing to update.
        const isOther = err instanceof ApiStatusError && [409, 422].includes(err.code) && err.message.includes('uid');
        if (isNotFound(err) || isOther) entry.sent = status;
        if (isNotFound(err) || isOther || this.#stopped) break;
        log.warn('updating the status of a pod failed', { pod: `${namespace}/${name}`, error: (err as Error).message });
        await sleep(clock, RETRY_MS);
      }
    }
    entry.sending = null;
  }
}

/** Whether there is a new status, or somebody else has changed ours since. */
function isDue({ pod, status, sent, version }: Entry): boolean {
  if (!isDeepStrictEqual(status, sent)) return true;
  if (Number(pod.metadata.resourceVersion) <= version) return false;
  const stored = pod.status.conditions ?? [];
  return (status.conditions ?? []).some((ours) => stored.find((one) => one.type === ours.type)?.status !== ours.status);
}

/** Clears the previous reasons and messages: a patch keeps fields that it does not name. */
function patchOf({ conditions = [], ...status }: PodStatus): JsonObject {
  const cleared = { reason: null, message: null, lastProbeTime: null };
  const patch = { ...status } as JsonObject;
  // A patch would add a new address to the former one, and a pod has only one of each family.
  for (const list of ['podIPs', 'hostIPs'] as const) {
    if (status[list]) patch[list] = [...status[list].map(({ ip }) => ({ ip })), { $patch: 'replace' }];
  }
  const ended = conditions.some(({ type }) => type === RESIZE_PENDING)
    ? []
    : [{ type: RESIZE_PENDING, $patch: 'delete' }];
  return { ...patch, conditions: [...conditions.map((one) => ({ ...cleared, ...one })), ...ended] };
}
