/**
 * Warns of a wait that may never end because two names collide. A waiter sees only the keys just ahead of it, so the client
 * looks at the holders from time to time, once for all its waiters of a queue.
 */
import { TextMap } from '../../base/util/collections/text-map.js';
import type { ClientCore } from '../core/client-core.js';
import { fromKey, quoted, toKey } from '../messages/bytes.js';
import type { KeyValue } from '../messages/results.js';
import { pause } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { QueueKind } from './queue-keys.js';
import { isQueueKey, kindOf, queueKey } from './queue-keys.js';

/** A shorter wait costs no request and causes no warning. */
const FIRST_CHECK_MS = 5000;
const CHECK_INTERVAL_MS = 15_000;

export interface Queue {
  readonly kind: QueueKind;
  readonly prefix: Buffer;
  /** Reads the keys that all waiters wait for. */
  holders(signal: AbortSignal): Promise<KeyValue[]>;
}

interface Monitor {
  waiters: number;
  readonly stop: AbortController;
}

const monitorsByClient = new WeakMap<ClientCore, TextMap<Monitor>>();

/** Checks the queue for collisions until the wait has ended. */
export async function warnOfCollisions<T>(client: BasicClient, queue: Queue, wait: Promise<T>): Promise<T> {
  const { core, prefix } = client.caller;
  const name = `${queue.kind} ${prefix}${toKey(queue.prefix)}`;
  const monitors = monitorsByClient.get(core) ?? new TextMap<Monitor>();
  const monitor = monitors.get(name) ?? { waiters: 0, stop: new AbortController() };
  monitorsByClient.set(core, monitors.set(name, monitor));
  if (monitor.waiters++ === 0) keepChecking(client, queue, monitor.stop.signal).catch(() => {});
  try {
    return await wait;
  } finally {
    if (--monitor.waiters === 0) {
      monitors.delete(name);
      monitor.stop.abort();
    }
  }
}

/** @throws KeelError ERR_CANCELED at the signal */
async function keepChecking(client: BasicClient, queue: Queue, signal: AbortSignal): Promise<never> {
  let lastWarning = '';
  for (let ms = FIRST_CHECK_MS; ; ms = CHECK_INTERVAL_MS) {
    await pause(client.caller, ms, signal);
    // The waiters report the store's errors themselves.
    const warning = await findCollision(client, queue, signal).catch(() => null);
    if (warning === null || warning === lastWarning) continue;
    lastWarning = warning;
    process.emitWarning(warning, { code: 'WARN_NAME_COLLISION' });
  }
}

async function findCollision(client: BasicClient, queue: Queue, signal: AbortSignal): Promise<string | null> {
  const { kind, prefix } = queue;
  const inFull = (key: Buffer) => quoted(fromKey(client.caller.prefix + toKey(key)));
  for (const holder of await queue.holders(signal)) {
    const waits = `the ${kind} ${inFull(prefix.subarray(0, -1))} waits for the key ${inFull(holder.key)}`;
    if (isQueueKey(prefix, holder)) {
      if (kindOf(holder) === kind) continue;
      return (
        `${waits}, which belongs to a ${kindOf(holder)} of the same name. ` +
        'If one is called inside the other, the wait never ends: give each a name of its own'
      );
    }
    // A call that locks both `a` and `a/b` holds `a` by right, whichever of its two keys was read.
    const [twin] = (await client.get(queueKey(prefix, holder.lease), { keysOnly: true, signal })).kvs;
    if (holder.lease !== 0n && twin?.createRevision === holder.createRevision) continue;
    return `${waits}, which only lies below its name: delete that key, or give the ${kind} a name with no other keys below it`;
  }
  return null;
}
