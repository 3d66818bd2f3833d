import { grpcMessage } from '../../../base/h2/client-frames.js';
import { MessageReader } from '../../../base/h2/grpc/message-reader.js';
import type { RangeResponse, WatchResponse } from '../../../base/wire/index.js';
import * as wire from '../../../base/wire/index.js';
import type { Call, LoadConnection } from '../connection.js';
import type { Resource } from './resource.js';

/** A watch tells the server after so many bytes that it has read them. Without that, the stream would stop at 2 GiB. */
const WINDOW_STEP_BYTES = 1 << 20;

/** The calls that one kube-apiserver makes, on its one connection to a member. Nothing is retried, so that no fault is hidden. */
export class ApiServer {
  readonly endpoint: string;
  readonly #connection: LoadConnection;
  readonly #onFailure: (err: Error) => void;
  /** Ends each open call: with null after a success, or with the error of the call or of the connection. */
  readonly #open = new Map<Call, (err: Error | null) => void>();

  /** @param onFailure gets the errors of the connection and of its watches */
  constructor(endpoint: string, connection: LoadConnection, onFailure: (err: Error) => void) {
    this.endpoint = endpoint;
    this.#connection = connection;
    this.#onFailure = onFailure;
    connection.onEnd = (call, error) => {
      this.#open.get(call)?.(error && new Error(error.message));
      this.#open.delete(call);
    };
    connection.onError = (cause) => {
      onFailure(new Error(`${endpoint}: ${cause.message}`));
      for (const end of this.#open.values()) end(cause);
      this.#open.clear();
    };
  }

  /**
   * Puts a value if its key was last changed at `modRevision`, and otherwise gets the key. 0 stands for a new key.
   * @returns the revision of the write
   * @throws if the guard fails
   */
  async write(key: string, value: Buffer, lease: bigint, modRevision: number): Promise<number> {
    const guard = { key, target: wire.CompareTarget.MOD, targetUnion: wire.TargetUnion.MOD_REVISION, modRevision };
    const request = wire.encodeTxnRequest({
      compare: [{ ...wire.makeCompare(), ...guard }],
      success: [{ kind: wire.OpKind.PUT, request: { ...wire.makePutRequest(), key, value, lease } }],
      failure: [{ kind: wire.OpKind.RANGE, request: { ...wire.makeRangeRequest(), key } }],
    });
    const { succeeded, header } = wire.decodeTxnResponse(await this.#ask(wire.KV.Txn.path, request, 'a write'));
    if (!succeeded)
      throw new Error(`${this.endpoint} says that ${key} has had a change that the benchmark has not made`);
    return header!.revision;
  }

  /** Reads one page of a list. @param revision 0 for the first page */
  async page(key: string, rangeEnd: string, limit: number, revision: number): Promise<RangeResponse> {
    const request = wire.encodeRangeRequest({ ...wire.makeRangeRequest(), key, rangeEnd, limit, revision });
    return wire.decodeRangeResponse(await this.#ask(wire.KV.Range.path, request, 'a page of a list'));
  }

  /** Watches a resource with previous values until `close`. @param receive may throw, which counts as a failure */
  watch({ name, prefix, rangeEnd }: Resource, startRevision: number, receive: (response: WatchResponse) => void): void {
    const create = { key: prefix, rangeEnd, startRevision, prevKv: true, progressNotify: true };
    const request = wire.makeWatchRequest(wire.WatchKind.CREATE, wire.WatchCreateRequest.make(create));
    const reader = new MessageReader();
    let unacknowledged = 0;
    const call = callOf((buf, from, to) => {
      reader.push(buf, from, to);
      unacknowledged += to - from;
      if (unacknowledged >= WINDOW_STEP_BYTES) {
        this.#connection.widen(stream, unacknowledged);
        unacknowledged = 0;
      }
      try {
        for (let message = reader.take(); message !== null; message = reader.take())
          receive(wire.decodeWatchResponse(message));
      } catch (err) {
        this.#onFailure(err as Error);
      }
    });
    this.#open.set(call, (err) => this.#onFailure(this.#errorOf(`has ended the watch of ${name}`, err)));
    const message = grpcMessage(wire.encodeWatchRequest(request));
    const stream = this.#connection.call(wire.Watch.Watch.path, message, call, false);
  }

  close(): void {
    this.#connection.close();
  }

  #errorOf(what: string, cause: Error | null): Error {
    return new Error(`${this.endpoint} ${what}${cause === null ? '' : `: ${cause.message}`}`);
  }

  #ask(path: string, request: Buffer, what: string): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const reader = new MessageReader();
      const call = callOf((buf, from, to) => reader.push(buf, from, to));
      this.#open.set(call, (err) => {
        const answer = reader.take();
        if (err === null && answer !== null) resolve(answer);
        else reject(this.#errorOf(`has rejected ${what}`, err));
      });
      this.#connection.call(path, grpcMessage(request), call);
    });
  }
}

const callOf = (onData: Call['onData']): Call => ({ at: 0, tag: 0, gotData: false, failed: false, onData });
