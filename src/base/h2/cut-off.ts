import type { SendQueue } from '../memory/index.js';

/** Reasons to close a connection from this side, as metric labels, each with advice for the owner of the client. */
export const WAYS_OUT = {
  frames: 'no gRPC client needs so many: update the client library, or look for a proxy that repeats them',
  cancellations: 'wait for the responses to calls, or give the calls longer time-outs',
  pings: 'have the client ping less often, or lower --grpc-keepalive-min-time',
  unread: 'read the responses, or ask for less at once',
  memory: 'ask for less at once, or spread the clients over more members',
  headers: 'send less metadata with a call',
  silence: 'look at the network: the client began and did not go on',
  protocol: 'update the client library: it breaks a rule of HTTP/2',
  error: 'report this line as a bug of Keel; the member goes on',
} as const;

export type Reason = keyof typeof WAYS_OUT;

export interface CutOff {
  /** Address of the client as host:port; '' if there is none. */
  readonly remote: string;
  readonly reason: Reason;
  /** Text for the client, in the GOAWAY. */
  readonly text: string;
  /** Only some streams were reset. */
  readonly staysOpen?: boolean;
}

/** Describes the eviction of a reader. */
export function cutOffOf({ remote, isConnection }: SendQueue): CutOff {
  const text = 'the client is not reading, and the member needs the memory or disk space that it holds';
  return { remote, reason: 'unread', text, staysOpen: isConnection !== true };
}
