import type { Rpc } from '../../../base/wire/index.js';
import type { Status } from '../../rpc/index.js';
import { Code } from '../../rpc/index.js';
import type { HttpExchange } from '../http.js';
import { fromJson } from './codec/decode.js';
import { JsonError } from './codec/json-error.js';
import type { GatewayContext, Headers } from './gateway-context.js';

/** Request of the gateway. */
export interface JsonCall {
  readonly context: GatewayContext;
  readonly exchange: HttpExchange;
  /** Headers for every response. */
  readonly cors: Headers;
  /** The deadline in ms on the monotonic clock, or 0 if there is none. */
  readonly deadline: number;
}

/** @returns the message as protobuf, or the reason to refuse it */
export function encodeRequest(rpc: Rpc, json: Buffer, bytesMax: number): Buffer | Status {
  try {
    const { bytes, size } = fromJson(rpc.request, json, bytesMax);
    if (bytes !== null) return bytes;
    const message = `grpc: received message larger than max (${size} vs. ${bytesMax})`;
    return { code: Code.RESOURCE_EXHAUSTED, message };
  } catch (err) {
    if (!(err instanceof JsonError)) throw err;
    return { code: Code.INVALID_ARGUMENT, message: err.message };
  }
}
