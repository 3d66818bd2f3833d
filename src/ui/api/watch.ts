import { ApiError, openStream } from './call.js';
import type { Entry, KeyRange } from './kv.js';
import { entryOf } from './kv.js';
import type { WatchAnswer } from './messages.js';

export interface Change {
  readonly type: 'put' | 'delete';
  readonly entry: Entry;
}

export interface WatchRequest extends KeyRange {
  readonly start_revision: number;
  readonly filters?: readonly 'NOPUT'[];
}

let ended = 0;

/** Grows whenever the page loses sight of the store, which may then be reset or restored. */
export function endedWatches(): number {
  return ended;
}

/**
 * Follows one watch. `onChanges` gets whole revisions, and an empty list when the member has accepted the watch.
 * @returns the revision of a compaction that has removed changes which the watch still had to send
 * @throws if the watch ends for another reason
 */
export async function watch(
  origin: string,
  request: WatchRequest,
  end: AbortSignal,
  onChanges: (changes: readonly Change[]) => void,
): Promise<number> {
  try {
    for await (const answer of linesOf(await openStream(origin, 'watch', { create_request: request }, end))) {
      end.throwIfAborted();
      if (answer.compact_revision !== undefined) return Number(answer.compact_revision);
      if (answer.canceled) throw new Error(answer.cancel_reason ?? 'The watch was rejected.');
      const { events = [] } = answer;
      onChanges(events.map(({ type, kv }) => ({ type: type === 'DELETE' ? 'delete' : 'put', entry: entryOf(kv) })));
    }
    throw new ApiError(0, 'The connection ended.');
  } finally {
    ended++;
  }
}

export function pause(ms = 1000): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Reads the responses of a watch, and closes its connection when the caller stops reading. */
async function* linesOf(response: Response): AsyncGenerator<WatchAnswer> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  if (reader === undefined) return;
  const parts: string[] = [];
  try {
    for (;;) {
      const { done, value } = await reader.read().catch(() => ({ done: true as const, value: undefined }));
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
