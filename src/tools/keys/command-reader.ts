import type { KeelClient } from '../../client/index.js';
import { EventReader } from '../../client/past/event-reader.js';
import { Exit, Fail } from '../terminal/fail.js';

const LATE_TEXT = 'the history of the keys did not arrive in time; give a longer --command-timeout';
const PROXY_TEXT =
  "the endpoint is a proxy, such as etcd's grpc-proxy, which does not tell when it has sent all of the history; give --endpoints the address of a member";

/** Makes a reader of past events whose errors name the flags of keelctl. */
export function commandReader({ caller }: KeelClient, timeoutMs: number, progressMs?: number): EventReader {
  const silenceError = (isProxy: boolean) => new Fail(Exit.ERROR, isProxy ? PROXY_TEXT : LATE_TEXT);
  return new EventReader(caller, { timeoutMs, progressMs, silenceError });
}
