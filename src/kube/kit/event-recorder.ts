import { randomInt } from 'node:crypto';
import type { KubeObject } from '../api/object.js';
import { timeText } from '../api/time-text.js';
import type { ApiClient, EventRecorder, KubeClock, Logger } from './api.js';
import { isNamespaceTerminating, orNull } from './api-status-error.js';
import { EVENTS } from './resources.js';

/**
 * Different messages for the same object, type and reason within the span, beyond which events are marked as combined.
 */
const SIMILAR_MAX = 10;
const SIMILAR_SPAN_MS = 10 * 60_000;
/** Limit for the events of one object and type: a burst, then one for each refill time. */
const SPAM_BURST = 25;
const SPAM_REFILL_MS = 5 * 60_000;
/** Entries in each cache; the oldest are dropped. */
const REMEMBERED_MAX = 4096;
/** Events waiting to be sent; further ones are dropped. */
const QUEUE_MAX = 1000;
const NS_PER_MS = 1_000_000;

interface Occurrence {
  readonly related: KubeObject;
  readonly fieldPath: string | undefined;
  readonly type: string;
  readonly reason: string;
  readonly message: string;
  readonly now: number;
}

interface RecordedEvent {
  readonly name: string;
  readonly namespace: string;
  readonly first: string;
  count: number;
}

export interface RecorderOptions {
  readonly client: ApiClient;
  readonly clock: KubeClock;
  readonly log: Logger;
  /** `deployment-controller` */
  readonly component: string;
  /** Host name, for events that a node reports. */
  readonly host?: string;
}

/**
 * Writes Events. A repeated event raises the count of the first, and each object has a rate limit (client-go's event
 * correlator).
 */
export class ApiEventRecorder implements EventRecorder {
  readonly #options: RecorderOptions;
  readonly #told = new Map<string, RecordedEvent>();
  readonly #similar = new Map<string, { messages: Set<string>; since: number }>();
  readonly #spam = new Map<string, { tokens: number; at: number }>();
  #queue: (() => Promise<void>)[] = [];
  #sending = false;
  #lastNs = 0n;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  event(related: KubeObject, type: 'Normal' | 'Warning', reason: string, message: string, fieldPath?: string): void {
    const now = this.#options.clock.now();
    const { uid = '', name = '', namespace = '' } = related.metadata;
    if (!this.#allowed(`${uid}/${name}/${type}`, now)) return;
    const group = [related.kind, namespace, name, uid, type, reason].join('|');
    const text = this.#folded(group, message, now);
    const key = `${group}|${fieldPath}|${text}`;
    if (this.#queue.length >= QUEUE_MAX) return;
    this.#queue.push(() => this.#send(key, { related, fieldPath, type, reason, message: text, now }));
    void this.#drain();
  }

  /** Resolves when all queued events have been sent. */
  async flush(): Promise<void> {
    while (this.#sending || this.#queue.length > 0) await new Promise((resolve) => setImmediate(resolve));
  }

  #allowed(object: string, now: number): boolean {
    const bucket = this.#spam.get(object) ?? { tokens: SPAM_BURST, at: now };
    bucket.tokens = Math.min(SPAM_BURST, bucket.tokens + (now - bucket.at) / SPAM_REFILL_MS);
    bucket.at = now;
    remember(this.#spam, object, bucket);
    if (bucket.tokens < 1) return false;
    bucket.tokens -= 1;
    return true;
  }

  #folded(group: string, message: string, now: number): string {
    let similar = this.#similar.get(group);
    if (similar === undefined || now - similar.since > SIMILAR_SPAN_MS) similar = { messages: new Set(), since: now };
    similar.messages.add(message);
    remember(this.#similar, group, similar);
    return similar.messages.size > SIMILAR_MAX ? `(combined from similar events): ${message}` : message;
  }

  async #drain(): Promise<void> {
    if (this.#sending) return;
    this.#sending = true;
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      try {
        await next();
      } catch (err) {
        if (!isNamespaceTerminating(err))
          this.#options.log.warn('an event was lost', { error: (err as Error).message });
      }
    }
    this.#sending = false;
  }

  /**
   * Events are listed by name, and their timestamps have only seconds. So a name ends with the time in nanoseconds,
   * which always rises. The part below a millisecond is random, to keep the names of two recorders apart.
   */
  #nameSuffix(now: number): string {
    const ns = BigInt(Math.floor(now)) * BigInt(NS_PER_MS) + BigInt(randomInt(NS_PER_MS));
    this.#lastNs = ns > this.#lastNs ? ns : this.#lastNs + 1n;
    return this.#lastNs.toString(16).padStart(16, '0');
  }

  async #send(key: string, { related, fieldPath, type, reason, message, now }: Occurrence) {
    const events = this.#options.client.resource(EVENTS);
    // Sent before: raise its count instead of creating another.
    const told = this.#told.get(key);
    const time = timeText(now);
    if (told !== undefined) {
      told.count++;
      const body = { count: told.count, lastTimestamp: time, message };
      if ((await orNull(events.patch(told.namespace, told.name, 'strategic', body))) !== null) return;
      // The earlier event has expired: create a new one.
    }
    const { component, host } = this.#options;
    const { namespace, name = '', uid, resourceVersion } = related.metadata;
    const where = namespace ?? 'default';
    const { apiVersion, kind } = related;
    const event = {
      apiVersion: 'v1',
      kind: 'Event',
      metadata: { name: `${name}.${this.#nameSuffix(now)}`, namespace: where },
      involvedObject: { apiVersion, kind, namespace, name, uid, resourceVersion, fieldPath },
      type,
      reason,
      message,
      source: { component, host },
      firstTimestamp: time,
      lastTimestamp: time,
      count: 1,
      reportingComponent: component,
      reportingInstance: host ?? '',
    };
    const made = await events.create(where, event);
    remember(this.#told, key, { name: made.metadata.name ?? '', namespace: where, first: time, count: 1 });
  }
}

/** Stores the value as the newest, and drops the oldest if there are too many. */
function remember<T>(map: Map<string, T>, key: string, value: T): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > REMEMBERED_MAX) map.delete(map.keys().next().value as string);
}
