import type { Bytes } from './bytes.js';
import { toBase64 } from './bytes.js';
import { ApiError, callMember, currentMember, openStream } from './call.js';
import type { Entry } from './kv.js';
import { countKeys, entryOf, rangeOf } from './kv.js';
import type { Event, WatchAnswer } from './messages.js';

export interface Change {
  readonly type: 'put' | 'delete';
  readonly entry: Entry;
  /** Time at which this page heard of it, ms; 0: it is older than the page. */
  readonly at: number;
}

export interface WatchListener {
  /** Called when too many changes were missed: all that was known before is out of date. */
  onGap(): void;
  onChanges(changes: readonly Change[]): void;
  onState(state: 'live' | 'waiting', error: string): void;
}

const RETRY_MS = 1000;
/** Time in which a quorum must confirm a read. */
const QUORUM_MS = 3000;
const NO_QUORUM = 'No quorum responds.';
/** Revisions before its start that a watch looks back. Each may have changed more than a hundred keys. */
export const BACK = 100;
/** Revisions that are caught up with after an interruption. */
const MISSED_MAX = 20_000;

/** Follows all changes below a prefix, over one connection at a time. */
export class Watch {
  readonly prefix: Bytes;
  readonly #listener: WatchListener;
  /** Next revision to ask for; 0: not started. */
  #next = 0;
  /** Newest revision when the watch started. Earlier changes have no time. */
  #start = 0;

  constructor(prefix: Bytes, listener: WatchListener) {
    this.prefix = prefix;
    this.#listener = listener;
  }

  /** Runs until `end`, and may be run again then. */
  async run(end: AbortSignal): Promise<void> {
    while (!end.aborted) {
      let reason = NO_QUORUM;
      const stream = new AbortController();
      const abort = (): void => stream.abort();
      end.addEventListener('abort', abort);
      try {
        await this.#catchUp();
        reason = await this.#follow(stream);
      } catch (err) {
        if (err instanceof ApiError && err.code !== 0) reason = err.message;
      }
      end.removeEventListener('abort', abort);
      abort();
      if (end.aborted) return;
      this.#listener.onState('waiting', reason);
      await pause();
    }
  }

  async #catchUp(): Promise<void> {
    const { revision } = await countKeys(this.prefix);
    if (this.#next > 0 && revision - this.#next < MISSED_MAX) return;
    if (this.#next > 0) this.#listener.onGap();
    this.#start = revision;
    this.#next = Math.max(1, revision + 1 - BACK);
  }

  /** @returns why it ended */
  async #follow(stream: AbortController): Promise<string> {
    const range = rangeOf(this.prefix);
    const origin = currentMember();
    const response = await openStream(
      'watch',
      { create_request: { ...range, start_revision: this.#next } },
      stream.signal,
    );
    for await (const answer of linesOf(response)) {
      if (answer.created && !answer.canceled) void this.#confirm(origin, stream);
      if (answer.canceled) {
        // Compaction took the beginning.
        this.#next = Math.max(this.#next, Number(answer.compact_revision ?? 0));
        return answer.cancel_reason ?? 'The watch was rejected.';
      }
      this.#take(answer.events ?? []);
    }
    return 'The connection ended.';
  }

  /** A member without a quorum keeps its watches open and silent. Only a linearizable read shows that it is current. */
  async #confirm(origin: string, stream: AbortController): Promise<void> {
    const request = { key: toBase64(this.prefix || '\0'), count_only: true };
    for (let isCurrent = true; !stream.signal.aborted; ) {
      this.#listener.onState(isCurrent ? 'live' : 'waiting', isCurrent ? '' : NO_QUORUM);
      if (!isCurrent && currentMember() !== origin) return stream.abort();
      await pause();
      if (stream.signal.aborted) return;
      isCurrent = await callMember(origin, 'kv/range', request, QUORUM_MS).then(
        () => true,
        () => false,
      );
    }
  }

  #take(events: readonly Event[]): void {
    const now = Date.now();
    const changes = events.map(({ type, kv }): Change => {
      const entry = entryOf(kv);
      return { type: type === 'DELETE' ? 'delete' : 'put', entry, at: entry.modRevision > this.#start ? now : 0 };
    });
    const last = changes.at(-1);
    if (last === undefined) return;
    this.#next = last.entry.modRevision + 1;
    this.#listener.onChanges(changes);
  }
}

export function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, RETRY_MS));
}

/** Reads the responses of a watch, and closes its connection when the caller stops reading. */
export async function* linesOf(response: Response): AsyncGenerator<WatchAnswer> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  if (reader === undefined) return;
  const parts: string[] = [];
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      const lines = value.split('\n');
      for (const line of lines.slice(0, -1)) {
        parts.push(line);
        const text = parts.splice(0).join('');
        if (text === '') continue;
        const { result, error } = JSON.parse(text) as {
          result?: WatchAnswer;
          error?: { code: number; message: string };
        };
        if (error !== undefined) throw new ApiError(error.code, error.message);
        if (result !== undefined) yield result;
      }
      parts.push(lines.at(-1) ?? '');
    }
  } finally {
    // A stream that has failed is closed already.
    reader.cancel().catch(() => {});
  }
}
