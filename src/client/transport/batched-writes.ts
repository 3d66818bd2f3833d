/**
 * grpc-js writes a stream's next message only when the last one has left, which takes a turn of the event loop. With turns
 * of 50 ms a client could renew only 20 leases in a second. No public interface changes that, so this file wraps the
 * innermost call of grpc-js, whose messages are already framed and can be concatenated.
 */
import type { Client } from '@grpc/grpc-js';

/** The streams that carry requests for many leases or watches. */
const SHARED_STREAMS = ['/etcdserverpb.Lease/LeaseKeepAlive', '/etcdserverpb.Watch/Watch'];

interface InnerCall {
  sendMessageWithContext(context: { callback?: () => void }, framed: Buffer): void;
  halfClose(): void;
}

interface InnerChannel {
  createLoadBalancingCall?(config: unknown, path: string, ...more: unknown[]): InnerCall;
  createRetryingCall?(config: unknown, path: string, ...more: unknown[]): InnerCall;
}

/** Lets the messages that wait behind a write leave together. A grpc-js with other internals is left as it is. */
export function batchStreamWrites(client: Client): void {
  const { internalChannel = {} } = client.getChannel() as { internalChannel?: InnerChannel };
  const create = internalChannel.createLoadBalancingCall?.bind(internalChannel);
  if (create === undefined) return;
  internalChannel.createLoadBalancingCall = (config, path, ...more) => {
    const call = create(config, path, ...more);
    if (SHARED_STREAMS.includes(path)) batchWrites(call);
    return call;
  };
  // The channel's retries are off, so the layer above this call would only copy its metadata and buffer its messages.
  internalChannel.createRetryingCall = internalChannel.createLoadBalancingCall;
}

function batchWrites(call: InnerCall): void {
  const send = call.sendMessageWithContext.bind(call);
  const halfClose = call.halfClose.bind(call);
  const waiting: Buffer[] = [];
  let isWriting = false;
  let isFinished = false;
  const flush = () => {
    isWriting = waiting.length > 0;
    if (isWriting) send({ callback: flush }, Buffer.concat(waiting.splice(0)));
    else if (isFinished) halfClose();
  };
  call.sendMessageWithContext = ({ callback }, framed) => {
    waiting.push(framed);
    if (!isWriting) flush();
    // A test's fake timers may replace nextTick and queueMicrotask, but not promises.
    void Promise.resolve().then(callback);
  };
  call.halfClose = () => {
    isFinished = true;
    if (!isWriting) flush();
  };
}
