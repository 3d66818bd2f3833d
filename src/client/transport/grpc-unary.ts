/** Sends one request over grpc-js, and gets one reply. */
import type { Metadata, StatusObject } from '@grpc/grpc-js';
import { GrpcCode } from '../core/status.js';
import type { Call } from '../core/transport.js';
import type { Channel } from './grpc-channel.js';

const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';

export interface UnaryRequest {
  readonly path: string;
  readonly message: Buffer;
  readonly metadata: Metadata;
  /** Wall time; Infinity for none. */
  readonly deadline: number;
  /** Called when the answer begins. */
  onHeaders(): void;
  /** Called once, also after `cancel`. `reply` is null unless the status is OK. */
  onEnd(status: Pick<StatusObject, 'code' | 'details'>, reply: Buffer | null): void;
}

const OK = { code: GrpcCode.OK, details: '' };
const NO_REPLY = { code: GrpcCode.UNIMPLEMENTED, details: 'No message received' };

export function sendUnary(
  channel: Channel,
  { path, message, metadata, deadline, onHeaders, onEnd }: UnaryRequest,
): Call {
  const call = channel.createCall(path, deadline);
  // A renewal is a stream, which we end only after its answer: etcd's grpc-proxy drops the answers of an ended stream.
  const isStream = path === KEEP_ALIVE;
  let reply: Buffer | null = null;
  let hasEnded = false;
  const end: typeof onEnd = (status, result) => {
    if (hasEnded) return;
    hasEnded = true;
    onEnd(status, result);
  };
  call.start(metadata, {
    onReceiveMetadata: onHeaders,
    onReceiveMessage(received: Buffer) {
      reply = received;
      if (!isStream) return;
      call.halfClose();
      end(OK, reply);
    },
    onReceiveStatus(status) {
      if (status.code !== GrpcCode.OK) end(status, null);
      else end(reply === null ? NO_REPLY : status, reply);
    },
  });
  call.startRead();
  call.sendMessageWithContext({}, message);
  if (!isStream) call.halfClose();
  return { cancel: () => call.cancelWithStatus(GrpcCode.CANCELLED, 'Cancelled on client') };
}
