/** Decides which failed exports are retried, by the section "Failures" of the OTLP specification. */
import type { IncomingHttpHeaders } from 'node:http2';
import { unescape as percentDecoded } from 'node:querystring';
import protobuf from 'protobufjs';
import { GRPC_CODE_NAMES } from '../../go/grpc-codes.js';

const RETRIED_CODES = ['Canceled', 'DeadlineExceeded', 'Aborted', 'OutOfRange', 'Unavailable', 'DataLoss'];
/** gRPC takes these responses of an HTTP proxy for UNAVAILABLE. */
const RETRIED_HTTP_STATUSES = [429, 502, 503, 504];

/** The parts of google.rpc.Status in which a collector asks for a delay. */
const { root } = protobuf.parse(`
  syntax = "proto3";
  message Status { repeated Any details = 3; }
  message Any { string url = 1; bytes value = 2; }
  message RetryInfo { Duration delay = 1; }
  message Duration { int32 seconds = 1; int32 nanos = 2; }
`);

export class ExportRefusal extends Error {
  /** The least delay before a retry, or null if the export must not be retried. */
  readonly retryAfterMs: number | null;

  constructor(message: string, retryAfterMs: number | null) {
    super(message);
    this.retryAfterMs = retryAfterMs;
  }
}

/** @param fields the headers and trailers of a call that has failed */
export function refusalOf(fields: IncomingHttpHeaders): ExportRefusal {
  if (fields['grpc-status'] === undefined) {
    const status = Number(fields[':status'] ?? 200);
    if (status === 200) return new ExportRefusal('the call has ended without a gRPC status', 0);
    return new ExportRefusal(`HTTP status ${status}`, RETRIED_HTTP_STATUSES.includes(status) ? 0 : null);
  }
  const code = GRPC_CODE_NAMES[Number(fields['grpc-status'])] ?? 'Unknown';
  const message = `gRPC status ${code}: ${percentDecoded(String(fields['grpc-message'] ?? ''))}`;
  const delayMs = retryDelayMs(Buffer.from(String(fields['grpc-status-details-bin'] ?? ''), 'base64'));
  if (RETRIED_CODES.includes(code)) return new ExportRefusal(message, delayMs ?? 0);
  return new ExportRefusal(message, code === 'ResourceExhausted' ? delayMs : null);
}

function retryDelayMs(status: Buffer): number | null {
  const decode = <T>(type: string, bytes: Buffer): T => root.lookupType(type).decode(bytes) as T;
  const { details } = decode<{ details: { url: string; value: Buffer }[] }>('Status', status);
  const info = details.find(({ url }) => url.endsWith('/google.rpc.RetryInfo'));
  if (info === undefined) return null;
  const { delay } = decode<{ delay: { seconds: number; nanos: number } | null }>('RetryInfo', info.value);
  return delay === null ? 0 : delay.seconds * 1000 + delay.nanos / 1e6;
}
