/** Sends the events of a watch, one JSON document per line, or per message of a WebSocket. */
import type { Writable } from 'node:stream';
import { ApiError } from '../../api/api-error.js';
import { encodeProtobuf, encodeWatchEvent } from '../../api/encoding/protobuf-writer.js';
import { jsonText } from '../../api/encoding/whole-json.js';
import type { JsonObject, KubeObject } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import type { Kind } from '../kinds/kind.js';
import type { StoreEvent, StoreWatch } from '../registry/object-store.js';
import type { Resource } from '../rest/resource.js';
import type { EncodedEvents } from './encoded-events.js';
import { jsonEvent } from './encoded-events.js';
import type { Exchange } from './exchange.js';
import { watchOptions } from './list-query.js';
import { viewOptions } from './respond-object.js';
import { openOutput } from './streaming/message-output.js';
import { offeredProtocols } from './streaming/stream-protocol.js';
import type { ViewOptions } from './views.js';
import { META_VERSION, objectView } from './views.js';

/** A watch without a timeout ends after 30 to 60 minutes, so that clients spread over the servers again. */
const LASTS_MS = 30 * 60_000;
/** Time after which a client that accepts no data is disconnected. */
const STALLED_MS = 60_000;

export interface WatchServerOptions {
  readonly now: () => number;
  /** Registers `end`, which ends a watch cleanly when the server stops. @returns function that removes it */
  readonly onStop: (end: () => void) => () => void;
}

/** Resolves when the watch has ended. @throws ApiError before the headers are sent */
export async function serveWatch(
  exchange: Exchange,
  resource: Resource,
  encoded: EncodedEvents,
  server: WatchServerOptions,
): Promise<void> {
  const query = watchOptions(exchange.info, resource.kind);
  const view = viewOptions(exchange, server.now(), resource.kind);
  exchange.longRunning = true;
  const stream = new WatchStream(exchange, resource.kind, view, encoded, server.now);
  let watch: StoreWatch;
  try {
    watch = await resource.watch(query.options, stream);
  } catch (err) {
    // Clients of a watch expect a 410 as an event.
    if (!(err instanceof ApiError) || err.code !== 410) throw err;
    stream.end(err);
    return;
  }
  const lasts = query.timeoutMs ?? LASTS_MS * (1 + Math.random());
  const end = (): void => {
    // Lets the client resume from here, however quiet the watch has been.
    watch.bookmark();
    stream.end(null);
  };
  const timer = setTimeout(end, Math.min(lasts, 2 ** 31 - 1));
  const forget = server.onStop(end);
  try {
    await stream.run(watch);
  } finally {
    clearTimeout(timer);
    forget();
    watch.stop();
  }
}

class WatchStream {
  readonly #exchange: Exchange;
  readonly #kind: Kind;
  readonly #view: ViewOptions;
  readonly #encoded: EncodedEvents;
  readonly #now: () => number;
  /** The next event of a Table must include the columns. */
  #first = true;
  #ended = false;
  #done: () => void = () => {};
  readonly #closed = new Promise<void>((resolve) => {
    this.#done = resolve;
  });
  #watch: StoreWatch | null = null;
  #stalled: ReturnType<typeof setTimeout> | null = null;
  #output: Writable | null = null;
  #exception: Error | null = null;

  constructor(exchange: Exchange, kind: Kind, view: ViewOptions, encoded: EncodedEvents, now: () => number) {
    this.#exchange = exchange;
    this.#kind = kind;
    this.#view = view;
    this.#encoded = encoded;
    this.#now = now;
  }

  /** Resolves when the watch ends, by the store, the client, its timeout or the server. Rejects with an exception. */
  async run(watch: StoreWatch): Promise<void> {
    this.#watch = watch;
    const output = this.#open();
    if (!output.writableNeedDrain) watch.resume();
    output.on('close', this.#done);
    if (output.destroyed) this.#done();
    await this.#closed;
    this.#ended = true;
    output.removeListener('drain', this.#onDrain);
    if (this.#stalled !== null) clearTimeout(this.#stalled);
    if (this.#exception !== null) throw this.#exception;
  }

  event(event: StoreEvent): boolean {
    if (this.#ended) return true;
    const output = this.#open();
    const more = output.write(this.#line(event));
    if (!more) this.#stalled ??= setTimeout(() => output.destroy(), STALLED_MS);
    return more;
  }

  end(error: Error | null): void {
    if (this.#ended) return;
    this.#ended = true;
    const output = this.#open();
    if (error === null) output.end();
    else {
      if (!(error instanceof ApiError)) this.#exception = error;
      const known = error instanceof ApiError ? error : new ApiError(500, 'InternalError', error.message);
      output.end(this.#event('ERROR', known.toStatus()));
    }
    this.#done();
  }

  /** Sends the headers at once: clients regard a watch as established only then. */
  #open(): Writable {
    if (this.#output !== null) return this.#output;
    const { contentType } = this.#view.form;
    const type = this.#isProtobuf ? `${contentType};stream=watch` : contentType;
    const headers = { 'Content-Type': type, 'X-Content-Type-Options': 'nosniff' };
    // As in a kube-apiserver, any subprotocol is accepted and changes nothing.
    this.#output = openOutput(this.#exchange, headers, () => ({
      protocol: offeredProtocols(this.#exchange, 'sec-websocket-protocol')[0] ?? '',
      form: 'text',
    }));
    // At once: the output may drain before run() is called.
    return this.#output.on('drain', this.#onDrain);
  }

  readonly #onDrain = (): void => {
    if (this.#stalled !== null) clearTimeout(this.#stalled);
    this.#stalled = null;
    this.#watch?.resume();
  };

  #line(event: StoreEvent): Buffer {
    if (event.type === 'BOOKMARK') return this.#bookmark(event);
    const { form, includeObject } = this.#view;
    const first = this.#first && form.view === 'table';
    this.#first = false;
    const now = this.#now();
    if (this.#isProtobuf) {
      const encode = () => encodeProtobuf(event.object as unknown as JsonObject);
      return this.#encoded.line(event, 'p', now, encode, encodeWatchEvent);
    }
    const key = form.view === 'object' ? 'o' : `${form.view}${includeObject}${first}`;
    return this.#encoded.line(event, key, now, () => {
      if (form.view === 'object') return event.encoded?.json ?? jsonText(event.object);
      return jsonText(objectView(this.#kind, event.object, { ...this.#view, now }, first));
    });
  }

  get #isProtobuf(): boolean {
    return this.#view.form.encoding === 'protobuf';
  }

  #event(type: string, object: object): Buffer {
    if (this.#isProtobuf) return encodeWatchEvent(type, encodeProtobuf(object as JsonObject));
    return jsonEvent(type, jsonText(object));
  }

  /** Bookmarks carry only a resourceVersion; in a Table, with one empty row. */
  #bookmark(event: StoreEvent): Buffer {
    const metadata = {
      resourceVersion: event.resourceVersion,
      creationTimestamp: null,
      ...(event.initialEventsEnd === true ? { annotations: { 'k8s.io/initial-events-end': 'true' } } : {}),
    };
    const bare = {
      kind: this.#kind.kind,
      apiVersion: apiVersionOf(this.#kind),
      metadata: metadata as KubeObject['metadata'],
    };
    const partial = { ...bare, kind: 'PartialObjectMetadata', apiVersion: META_VERSION };
    const { form, includeObject } = this.#view;
    const { resourceVersion } = event;
    const object =
      form.view === 'object'
        ? bare
        : form.view === 'metadata'
          ? partial
          : {
              kind: 'Table',
              apiVersion: form.tableVersion ?? META_VERSION,
              metadata: { resourceVersion },
              columnDefinitions: [],
              rows: [{ cells: [], object: includeObject === 'Object' ? bare : partial }],
            };
    return this.#event('BOOKMARK', object);
  }
}
