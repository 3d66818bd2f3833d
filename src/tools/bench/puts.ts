import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { grpcMessage } from '../../base/h2/client-frames.js';
import { encodePutRequest, KV, makePutRequest } from '../../base/wire/index.js';
import { connect } from './connect.js';
import type { Call, LoadConnection } from './connection.js';
import { Histogram } from './histogram.js';
import type { PutsLoad } from './options.js';
import type { Site, Timed } from './work.js';
import { LAST_ANSWERS_MS, Refused, SILENCE_MS } from './work.js';

const CLIENTS_PER_CONNECTION = 20;
const KEYS = 10_000;
const KEY_DIGITS = 4;
/** The wait for the puts in flight after one was refused. */
const DRAIN_MS = 10_000;
const POLL_MS = 5;

/** Clients that each send their next put when they have their answer. Their connections stay open between slices. */
export class Puts {
  readonly #clients: number;
  readonly #signal: AbortSignal;
  readonly #connections: readonly LoadConnection[];
  readonly #message: Buffer;
  readonly #digitsAt: number;
  #latency = new Histogram();
  #issued = 0;
  #inFlight = 0;
  /** The slice ends at this time, or when so many puts have been issued in all. */
  #end = { at: 0, issued: 0 };
  #answeredAt = 0;
  #failure: Error | null = null;

  constructor({ clients, valueBytes }: PutsLoad, { target, token, prefix, signal }: Site) {
    this.#clients = clients;
    this.#signal = signal;
    const key = prefix + '0'.repeat(KEY_DIGITS);
    // Random bytes, so that compression flatters no store.
    this.#message = grpcMessage(encodePutRequest({ ...makePutRequest(), key, value: randomBytes(valueBytes) }));
    this.#digitsAt = this.#message.indexOf(key, 0, 'latin1') + prefix.length;
    this.#connections = Array.from({ length: Math.ceil(clients / CLIENTS_PER_CONNECTION) }, (_, i) => {
      const endpoint = target.endpoints[i % target.endpoints.length]!;
      const connection = connect(endpoint, target, token);
      connection.onError = (err) => {
        this.#failure ??= new Error(`${endpoint}: ${err.message}`);
      };
      connection.onEnd = (call) => {
        this.#inFlight--;
        this.#answeredAt = performance.now();
        if (call.failed) this.#failure ??= new Refused(`${endpoint} has refused a put`);
        else this.#latency.record(this.#answeredAt - call.at);
        if (this.#answeredAt < this.#end.at) this.#issue(connection, call);
      };
      return connection;
    });
  }

  /** Sends puts for so long, but at most `putsMax`, and waits for their answers. @param progress is called once a second */
  async send(durationMs: number, putsMax: number, progress?: (soFar: Timed) => void): Promise<Timed> {
    const began = performance.now();
    const soFar = (): Timed => ({ latency: this.#latency, elapsedMs: this.#answeredAt - began });
    this.#latency = new Histogram();
    this.#answeredAt = began;
    this.#end = { at: began + durationMs, issued: this.#issued + putsMax };
    for (let i = 0; i < this.#clients; i++) {
      const call = { at: 0, tag: 0, gotData: false, failed: false, onData: null };
      this.#issue(this.#connections[i % this.#connections.length]!, call);
    }
    const timer = setInterval(() => this.#signal.aborted || progress?.(soFar()), 1000);
    try {
      do {
        await sleep(POLL_MS);
        this.#signal.throwIfAborted();
        if (this.#failure !== null) throw this.#failure;
        if (performance.now() - this.#answeredAt > SILENCE_MS)
          throw new Error(`no put was answered for ${SILENCE_MS / 1000} s`);
      } while (this.#inFlight > 0);
      return soFar();
    } finally {
      clearInterval(timer);
    }
  }

  /** Waits for the puts in flight, since one that is still on its way would outlive the removal of the prefix. */
  async close(): Promise<void> {
    this.#end.at = 0;
    const began = performance.now();
    const patienceMs = (): number => {
      if (this.#signal.aborted) return LAST_ANSWERS_MS;
      return this.#failure instanceof Refused ? DRAIN_MS : 0;
    };
    while (this.#inFlight > 0 && performance.now() - began < patienceMs()) await sleep(POLL_MS);
    for (const connection of this.#connections) connection.close();
  }

  #issue(connection: LoadConnection, call: Call): void {
    if (this.#failure !== null || this.#issued >= this.#end.issued) return;
    this.#message.write(String(this.#issued++ % KEYS).padStart(KEY_DIGITS, '0'), this.#digitsAt, 'latin1');
    this.#inFlight++;
    call.at = performance.now();
    call.gotData = false;
    connection.call(KV.Put.path, this.#message, call);
  }
}
