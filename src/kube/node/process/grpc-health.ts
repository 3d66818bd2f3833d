/**
 * Client for `grpc.health.v1.Health/Check`, by hand over plain HTTP/2: one small message each way. Source: gRPC over
 * HTTP/2; gRPC health checking protocol.
 */

import { connect } from 'node:http2';
import { varints } from '../../../base/util/bytes/varint.js';
import { dialError } from './network/dial.js';

const STATUS_NAMES = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'];
const UNIMPLEMENTED = 12;

/** @param service '' for the server as a whole @returns '' if it is healthy, else the reason */
export function grpcHealth(host: string, port: number, service: string, timeoutMs: number): Promise<string> {
  const at = JSON.stringify(`${host}:${port}`);
  const within = `${timeoutMs / 1000}s`;
  return new Promise((resolve) => {
    let connected = false;
    let status = '';
    let message = '';
    const chunks: Buffer[] = [];
    const session = connect(`http://${host}:${port}`);
    const end = (why: string): void => {
      clearTimeout(timer);
      session.destroy();
      resolve(why);
    };
    const timer = setTimeout(() => {
      if (connected) end(`timeout: health rpc did not complete within ${within}`);
      else end(`timeout: failed to connect service ${at} within ${within}: context deadline exceeded`);
    }, timeoutMs);
    session.once('connect', () => (connected = true));
    session.on('error', (err) =>
      end(`error: failed to connect service at ${at}: ${connected ? err.message : dialError(err, host, port)}`),
    );
    const stream = session.request({
      ':method': 'POST',
      ':path': '/grpc.health.v1.Health/Check',
      'content-type': 'application/grpc',
      'user-agent': 'kube-probe',
      te: 'trailers',
    });
    // An answer without a message has its status in the headers.
    const onHeaders = (headers: Record<string, unknown>): void => {
      status = String(headers['grpc-status'] ?? status);
      message = String(headers['grpc-message'] ?? message);
    };
    stream.on('response', onHeaders);
    stream.on('trailers', onHeaders);
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    // If the connection failed, the session reports the reason.
    stream.on('error', (err) => connected && end(`error: health rpc probe failed: ${err.message}`));
    stream.on('end', () => end(problemOf(status, decoded(message), Buffer.concat(chunks))));
    stream.end(checkRequest(service));
  });
}

/** @returns '' if the answer says that the server is healthy */
function problemOf(status: string, message: string, body: Buffer): string {
  if (status === String(UNIMPLEMENTED)) {
    return `error: this server does not implement the grpc health protocol (grpc.health.v1.Health): ${message}`;
  }
  if (status !== '0') {
    return `error: health rpc probe failed: rpc error: code = ${status || 'Unknown'} desc = ${message}`;
  }
  const answer = STATUS_NAMES[servingStatus(body)] ?? 'UNKNOWN';
  return answer === 'SERVING' ? '' : `service unhealthy (responded with ${JSON.stringify(answer)})`;
}

/** Decodes the escapes of grpc-message; malformed ones stay. */
function decoded(message: string): string {
  return message.replace(/%[0-7][0-9a-fA-F]/g, (code) => String.fromCharCode(Number.parseInt(code.slice(1), 16)));
}

/** HealthCheckRequest { string service = 1 }, uncompressed, after its length. */
function checkRequest(service: string): Buffer {
  const name = Buffer.from(service);
  const body = name.length === 0 ? name : Buffer.concat([varints(0x0a, name.length), name]);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(body.length, 1);
  return Buffer.concat([head, body]);
}

/** Status in HealthCheckResponse { ServingStatus status = 1 }. 0 is not on the wire. */
function servingStatus(message: Buffer): number {
  return message[5] === 0x08 ? (message[6] ?? 0) : 0;
}
