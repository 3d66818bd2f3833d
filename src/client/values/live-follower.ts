import { TextSet } from '../../base/util/collections/text-map.js';
import type { Bytes } from '../messages/bytes.js';
import type { Pacer } from '../recipe-parts/pacer.js';
import { pages } from '../recipe-parts/scan.js';
import { following, hasCode, persist, SAME_STORE_MS } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Watch } from '../services/watch.js';
import type { LiveState, News } from './live-state.js';
import { OtherPast } from './live-state.js';

interface Owner<T> {
  /** The state has changed. No further change comes until this resolves. */
  announce(news: readonly News<T>[]): Promise<void>;
  setConnected(isConnected: boolean): void;
  /** The state may have another past than the store up to this revision; -1 once it is known to have the same. */
  doubt(revision: number): void;
}

/** A watch that ends when its member is lost. So all its events come from one store. */
interface Feed {
  readonly watch: Watch;
  /** Whether that store may have been restored since the state was read. The events then have `prevKv`. */
  readonly isSuspect: boolean;
  /** Whether it began too late after a read, or behind it, to be sure of the store. A suspect feed then replaces it. */
  isLate: boolean;
  isLost: boolean;
}

/**
 * Keeps the state of a live map current. A store that was restored from a backup has another past under the same revisions,
 * and no watch tells of that. So after a lost member, the state is compared with the store at the revision that it shows.
 * Changes go on meanwhile, but only those that replace what the state has, so that it never shows half a transaction.
 */
export class LiveFollower<T> {
  readonly #client: BasicClient;
  readonly #prefix: Bytes;
  readonly #state: LiveState<T>;
  readonly #pacer: Pacer;
  readonly #stopped: AbortSignal;
  readonly #owner: Owner<T>;

  constructor(
    client: BasicClient,
    prefix: Bytes,
    state: LiveState<T>,
    pacer: Pacer,
    stopped: AbortSignal,
    owner: Owner<T>,
  ) {
    this.#client = client;
    this.#prefix = prefix;
    this.#state = state;
    this.#pacer = pacer;
    this.#stopped = stopped;
    this.#owner = owner;
  }

  /** Reads all keys. @returns the function that follows the store from there, until the signal or a failure */
  async start(): Promise<() => Promise<void>> {
    const first = await this.#read();
    return async () => {
      for (let [feed, news] = first; ; ) {
        await this.#owner.announce(news.splice(0));
        try {
          while (!this.#stopped.aborted) feed = await this.#follow(feed);
          return;
        } catch (err) {
          if (!(err instanceof OtherPast || isRevisionGone(err))) throw err;
        }
        this.#owner.doubt(Number.POSITIVE_INFINITY);
        this.#owner.setConnected(false);
        [feed, news] = await persist(this.#client.caller, this.#stopped, () => this.#read());
      }
    };
  }

  /** Reads all keys, and begins again if it is overtaken. The feed opens at the first page, so it sees a member that is lost later. */
  async #read(): Promise<[Feed, News<T>[]]> {
    const { clock } = this.#client.caller.core.env;
    for (;;) {
      const began = clock.now();
      let feed: Feed | undefined;
      const open = (revision: number) => {
        const opened = this.#open(revision, false);
        opened.watch.once('created', (createdAt) => {
          opened.isLate = createdAt < revision || clock.now() - began >= SAME_STORE_MS;
        });
        return opened;
      };
      const all = pages(this.#client, this.#prefix, {}, this.#stopped);
      async function* watched() {
        for await (const page of all) {
          feed ??= open(page.header.revision);
          yield page;
        }
      }
      try {
        const news = await this.#state.replace(watched());
        return [feed as Feed, news];
      } catch (err) {
        feed?.watch.cancel();
        if (!isRevisionGone(err)) throw err;
      }
    }
  }

  #open(after: number, isSuspect: boolean): Feed {
    const options = { prefix: true, startRevision: after + 1, prevKv: isSuspect, progressNotify: true };
    const watch = this.#client.watch(this.#prefix, { ...options, signal: this.#stopped });
    const feed = { watch, isSuspect, isLate: false, isLost: false };
    watch.cancelAtInterruption();
    watch.once('interrupted', () => {
      feed.isLost = true;
      this.#owner.doubt(Number.POSITIVE_INFINITY);
    });
    return feed;
  }

  /** Takes the events of a feed until it ends. @returns the next feed */
  async #follow(feed: Feed): Promise<Feed> {
    const { timers } = this.#client.caller.core.env;
    const { watch } = feed;
    const disconnect = () => this.#owner.setConnected(false);
    const late = timers.set(SAME_STORE_MS, disconnect);
    try {
      await watch.created().finally(() => timers.clear(late));
      let next: Feed | undefined;
      if (feed.isLost) disconnect();
      else if (!feed.isLate) {
        watch.once('interrupted', disconnect);
        this.#owner.doubt(feed.isSuspect ? this.#state.revision : -1);
        this.#owner.setConnected(true);
        if (feed.isSuspect) next = await this.#takeAndCheck(feed);
        else await this.#take(watch, null);
      }
      return next ?? this.#open(this.#state.revision, true);
    } finally {
      await watch.close();
    }
  }

  /** @returns a feed without `prevKv` if the check has passed, and undefined if the member was lost first */
  async #takeAndCheck(feed: Feed): Promise<Feed | undefined> {
    const stop = following(this.#stopped);
    const continued = new TextSet();
    const { revision, count } = this.#state;
    let next: Feed | undefined;
    let failure: unknown;
    const check = async () => {
      await persist(this.#client.caller, stop.signal, () =>
        this.#state.compare(pages(this.#client, this.#prefix, { revision }, stop.signal), count, continued),
      );
      stop.signal.throwIfAborted();
      next = this.#open(this.#state.revision, false);
      // If the old feed lasts until the new one is there, both come from the same store.
      await next.watch.created();
    };
    void check()
      .catch((err) => (failure = err))
      .finally(() => feed.watch.close());
    try {
      await this.#take(feed.watch, continued);
      if (failure !== undefined) throw failure;
      if (!feed.isLost) return next;
    } catch (err) {
      next?.watch.cancel();
      throw err;
    } finally {
      stop.abort();
    }
    next?.watch.cancel();
    return undefined;
  }

  /** @param continued gets the keys that change; null if the feed is not suspect. @throws OtherPast */
  async #take(watch: Watch, continued: TextSet | null): Promise<void> {
    let news: News<T>[] = [];
    for await (const item of watch.events()) {
      if (this.#pacer.isDue) await this.#pacer.rest();
      const [event, isLast] = typeof item === 'number' ? [null, true] : item;
      const revision = event?.kv.modRevision ?? (item as number);
      // Two feeds overlap, and `reached` can move the state past changes that cancel each other out.
      if (event !== null && revision > this.#state.revision) {
        if (continued !== null && !this.#state.isContinuedBy(event)) throw new OtherPast();
        continued?.add(event.kv.key.toString());
        news.push(await this.#state.decode(event));
      }
      if (!isLast) continue;
      if (await this.#state.apply(news, revision)) await this.#owner.announce(news);
      news = [];
    }
  }
}

/** Whether the store has compacted a revision, or has not reached it since it was restored. */
function isRevisionGone(err: unknown): boolean {
  return hasCode(err, 'ERR_COMPACTED') || hasCode(err, 'ERR_FUTURE_REV');
}
