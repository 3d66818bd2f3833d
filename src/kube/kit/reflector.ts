import { given } from '../../base/util/objects/given.js';
import { messageOf } from '../../base/util/thrown.js';
import { clearTimeout, performance, setTimeout } from '../../base/util/time/real-timers.js';
import { TIMEOUT_MS_MAX } from '../../base/util/time/timeout.js';
import type { Status } from '../api/api-error.js';
import type { KubeObject } from '../api/object.js';
import { sleep } from '../util/clock.js';
import type { KubeClock, ListQuery, Logger, ResourceClient, WatchEventFromServer } from './api.js';
import { ApiStatusError, isExpired } from './api-status-error.js';

const BACKOFF_MIN_MS = 100;
const BACKOFF_MAX_MS = 30_000;
const PAGE = 500;
/** Seconds after which the server is asked to end a watch; jitter adds up to as much again. */
const WATCH_S = 300;
/** The same for a probe: a watch whose prompt end shows that the server is reached, even if nothing changes. */
const PROBE_S = 1;
/** Default silence after which a watch is replaced by a probe. Servers that send bookmarks send one every minute. */
const QUIET_MS = 75_000;
/** A watch that ends sooner than this without any news has failed: repeating it at once would flood the server. */
const WATCH_MS_MIN = 500;

/** See InformerOptions. */
interface ReflectorOptions<T extends KubeObject> {
  readonly client: ResourceClient<T>;
  readonly clock: KubeClock;
  readonly log: Logger;
  readonly random: () => number;
  readonly namespace?: string;
  readonly isNamespaced?: () => Promise<boolean>;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  readonly quietMs?: number;
}

/** The local copy that a reflector keeps current. Its methods do not throw, and also get placeholders. */
export interface ReflectedCopy<T> {
  replace(objects: readonly T[]): void;
  put(object: T): void;
  remove(object: T): void;
}

class EndedAtOnce extends Error {}

/**
 * Lists and watches a resource, as client-go's reflector does.
 *
 *   list --> watch --ends--> watch from the last version seen
 *              |--is silent--> probe --ends or has news--> watch
 *              |--fails--> backoff --> probe
 *              `--the server cannot continue from that version--> list
 *
 * The copy is stale from a failure until a watch has news or ends in good order. Watches are timed in real time,
 * because a test that lets its own clock skip an hour has not waited an hour for the server.
 */
export class Reflector<T extends KubeObject> {
  readonly #options: ReflectorOptions<T>;
  readonly #copy: ReflectedCopy<T>;
  readonly #stopping: AbortSignal;
  #namespace = '';
  /** Empty if a list is due. */
  #version = '';
  /** Failures since a watch last worked. */
  #failures = 0;
  #isStale = false;
  #wasSilent = false;

  constructor(options: ReflectorOptions<T>, copy: ReflectedCopy<T>, stopping: AbortSignal) {
    this.#options = options;
    this.#copy = copy;
    this.#stopping = stopping;
  }

  get version(): string {
    return this.#version;
  }

  get isStale(): boolean {
    return this.#isStale;
  }

  /** Resolves after the stop. */
  async run(): Promise<void> {
    while (!this.#stopping.aborted) {
      try {
        if (this.#version === '') await this.#list();
        if (!this.#stopping.aborted) await this.#watch();
      } catch (err) {
        if (!this.#stopping.aborted) await this.#recover(err);
      }
    }
  }

  async #recover(err: unknown): Promise<void> {
    const { client, clock, log, random } = this.#options;
    this.#failures++;
    if (isExpired(err) || isFromTheFuture(err)) this.#version = '';
    // Versions expire and servers end watches in the normal course of things, so the first time is no outage.
    const isRoutine = isExpired(err) || err instanceof EndedAtOnce;
    if (isRoutine && this.#failures === 1) return;
    this.#isStale = true;
    log.warn('the list or watch was lost, so the informer is stale', {
      resource: client.gvr.plural,
      error: messageOf(err),
    });
    const askedMs = err instanceof ApiStatusError ? (err.details?.retryAfterSeconds ?? 0) * 1000 : 0;
    const backoffMs = Math.max(askedMs, BACKOFF_MIN_MS * 2 ** Math.min(this.#failures - 1, 20));
    await sleep(clock, Math.min(BACKOFF_MAX_MS, backoffMs) * (1 + random()), this.#stopping);
  }

  #watchWorks(): void {
    const { client, log } = this.#options;
    if (this.#isStale) log.info('the informer watches again', { resource: client.gvr.plural });
    this.#failures = 0;
    this.#isStale = false;
    this.#wasSilent = false;
  }

  #selection(): ListQuery {
    const { labelSelector, fieldSelector } = this.#options;
    return { ...given({ labelSelector, fieldSelector }), placeholders: true };
  }

  async #list(): Promise<void> {
    const { client, namespace = '', isNamespaced } = this.#options;
    const isWhole = namespace !== '' && isNamespaced !== undefined && !(await isNamespaced());
    this.#namespace = isWhole ? '' : namespace;
    const query = { ...this.#selection(), limit: PAGE };
    let page = await client.list(this.#namespace, query);
    let pages = [page];
    while (page.metadata.continue && !this.#stopping.aborted) {
      try {
        page = await client.list(this.#namespace, { ...query, continue: page.metadata.continue });
        pages.push(page);
      } catch (err) {
        if (!isExpired(err)) throw err;
        // The pages take longer than the server keeps a version, and would do so again.
        page = await client.list(this.#namespace, this.#selection());
        pages = [page];
      }
    }
    if (this.#stopping.aborted) return;
    this.#copy.replace(pages.flatMap(({ items }) => items));
    this.#version = page.metadata.resourceVersion;
  }

  async #watch(): Promise<void> {
    const isProbe = this.#failures > 0 || this.#wasSilent;
    const startVersion = this.#version;
    const startedAt = performance.now();
    const end = await this.#follow({ isProbe });
    if (this.#stopping.aborted) return;
    const hadNews = this.#version !== startVersion;
    if (end === 'silent') {
      if (isProbe && !hadNews) throw new Error('the server does not answer the watch');
      this.#wasSilent = true;
      return;
    }
    const wasShort = performance.now() - startedAt < WATCH_MS_MIN;
    if (wasShort && !hadNews) throw new EndedAtOnce('the server ended the watch at once');
    this.#watchWorks();
  }

  /** Applies the events of one watch. @throws if the watch breaks or reports an error */
  async #follow({ isProbe }: { isProbe: boolean }): Promise<'ended' | 'silent'> {
    const { client, random } = this.#options;
    const quietMs = Number(this.#options.quietMs) || QUIET_MS;
    const timeoutSeconds = isProbe ? PROBE_S : Math.round(WATCH_S * (1 + random()));
    const query = { ...this.#selection(), resourceVersion: this.#version, allowWatchBookmarks: true, timeoutSeconds };
    const ending = new AbortController();
    const abort = () => ending.abort();
    let failure: ApiStatusError | undefined;
    let end: 'ended' | 'silent' = 'ended';
    const onSilence = (): void => {
      end = 'silent';
      abort();
    };
    const toleratedMs = isProbe ? PROBE_S * 1000 + quietMs : quietMs;
    const silence = setTimeout(onSilence, Math.min(toleratedMs, TIMEOUT_MS_MAX)).unref();
    const onEvent = (event: WatchEventFromServer<T>): void => {
      if (ending.signal.aborted) return;
      silence.refresh();
      if (event.type !== 'ERROR') return this.#apply(event);
      failure = errorOf(event.object as unknown as Partial<Status>);
      abort();
    };
    this.#stopping.addEventListener('abort', abort, { once: true });
    try {
      await client.watch(this.#namespace, query, onEvent, ending.signal);
    } finally {
      clearTimeout(silence);
      this.#stopping.removeEventListener('abort', abort);
    }
    if (failure !== undefined) throw failure;
    return end;
  }

  #apply({ type, object }: WatchEventFromServer<T>): void {
    if (type === 'ADDED' || type === 'MODIFIED') this.#copy.put(object);
    else if (type === 'DELETED') this.#copy.remove(object);
    const version = object.metadata.resourceVersion ?? this.#version;
    if (version !== this.#version) this.#watchWorks();
    this.#version = version;
  }
}

/** An error in a watch may stand for an event that cannot be sent. So all but 429 count as 410, which leads to a list. */
function errorOf(status: Partial<Status>): ApiStatusError {
  if (status.code === 429) return ApiStatusError.from(429, status);
  return new ApiStatusError(410, 'Expired', status.message ?? 'the watch failed');
}

/** Whether the server has not reached our version, as after its store was restored from a backup. */
function isFromTheFuture(err: unknown): boolean {
  const causes = err instanceof ApiStatusError ? err.details?.causes : undefined;
  return causes?.some(({ reason }) => reason === 'ResourceVersionTooLarge') === true;
}
