/** Clients that flood a member, and call again at once whatever the answer is. */
import { KV, Watch, WatchCreateRequest, WatchKind, WatchResponse } from '../../../src/base/wire/index.js';
import { valueAt } from '../memory/data.js';
import { Fields } from '../workloads/messages.js';
import type { H2Client } from './h2-client.js';
import { messageReader } from './h2-stream.js';

/** The key that the other client reads and writes. The keys of the store lie between `k` and `l`. */
export const POLITE_KEY = 'config';

/** Numbers of fields in a WatchResponse. */
const RESPONSE = { watchId: 2, events: 11 };

export interface Flood {
  /** Calls a second that an operator would allow this client. */
  readonly limit: number;
  /** Loops that run side by side. */
  readonly loops: number;
  once(client: H2Client, loop: number): Promise<unknown>;
}

function watchOf(fields: Partial<WatchCreateRequest>): Buffer {
  return Watch.Watch.request.encode({ kind: WatchKind.CREATE, request: WatchCreateRequest.make(fields) });
}

export const FLOODS: Readonly<Record<string, Flood>> = {
  lists: {
    limit: 1,
    loops: 32,
    once: (client) => client.call(KV.Range.path, KV.Range.request.encode({ key: 'k', rangeEnd: 'l' })),
  },
  writes: {
    limit: 100,
    loops: 500,
    once: (client, loop) =>
      client.call(KV.Put.path, KV.Put.request.encode({ key: `w${loop}`, value: valueAt(loop, 1000) })),
  },
  /** Each answer is followed by a new watch of the whole history, which takes the place of the last one. */
  replays: {
    limit: 1,
    loops: 32,
    once(client) {
      const create = watchOf({ key: 'k', rangeEnd: 'l', startRevision: 1 });
      let lastId = -1;
      const onData = messageReader((message) => {
        // A client that decoded the events would be slower than the member.
        if (!new Fields(message).find(RESPONSE.events)) {
          const { created, canceled } = WatchResponse.decode(message);
          if (created && canceled) stream.send(create);
          return;
        }
        const watchId = new Fields(message).numberOf(RESPONSE.watchId);
        if (watchId === lastId) return;
        lastId = watchId;
        stream.send(Watch.Watch.request.encode({ kind: WatchKind.CANCEL, request: { watchId } }));
        stream.send(create);
      });
      const stream = client.stream(Watch.Watch.path, {}, { onData });
      stream.send(create);
      return stream.ended;
    },
  },
  /** 10,000 watches of the other client's key. Only a limit of 0 ends watches that exist. */
  watches: {
    limit: 0,
    loops: 100,
    once(client) {
      const stream = client.stream(Watch.Watch.path, {}, { onData: () => {} });
      for (let i = 0; i < 100; i++) stream.send(watchOf({ key: POLITE_KEY }));
      return stream.ended;
    },
  },
};
