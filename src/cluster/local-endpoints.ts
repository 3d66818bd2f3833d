import { setTimeout as sleep } from 'node:timers/promises';
import { hostOfUrl, isEveryAddress, isLoopback } from '../base/util/net/addresses.js';
import { isRunning } from './cluster-view.js';
import { sendControl } from './control.js';
import { findCluster } from './run-file.js';
import type { ClusterStatus, MemberStatus } from './status.js';
import { isListening } from './taken-ports.js';

/** A member that reports later than this is tried last. */
const ANSWER_MS = 300;
/** `keel cluster up` may be suspended. */
const PATIENCE_MS = 3000;

/**
 * Lists the loopback endpoints of the running members of a file's cluster, in the order in which a client should try them. It asks the
 * cluster, since the file may have changed.
 * @param endpoint `127.0.0.1:PORT`
 * @returns nothing, unless the cluster runs and `endpoint` is one of its members
 */
export async function localEndpoints(file: string, endpoint: string): Promise<string[]> {
  // The command goes on with its own endpoint if the cluster cannot be asked, as by another user.
  const status = await Promise.race([statusOf(file).catch(() => null), sleep(PATIENCE_MS, null, { ref: false })]);
  const owner = status?.members.find((member) => endpointsOf(member).includes(endpoint));
  if (!status || owner === undefined) return [];
  // Another program may have taken the port, and a command must not reach two clusters.
  if (owner.state === 'down' && (await isListening('127.0.0.1', Number(endpoint.split(':')[1])))) return [];
  const rank = (member: MemberStatus): number => {
    const isCut = status.faults.some((fault) => fault.kind === 'cut' && fault.member === member.name);
    const serves = member.state === 'up' && (member.role === 'leader' || member.role === 'follower') && !isCut;
    return (serves ? 0 : 2) + (member === owner ? 0 : 1);
  };
  const running = status.members.filter(({ state }) => isRunning(state));
  return running.sort((a, b) => rank(a) - rank(b)).flatMap(endpointsOf);
}

async function statusOf(file: string): Promise<ClusterStatus | null> {
  const found = await findCluster(file);
  if (found === null) return null;
  return JSON.parse((await sendControl(found.run, { command: 'status', json: true, answerMs: ANSWER_MS })).message);
}

/** They have no scheme, like the default endpoint, so the flags decide about TLS. */
function endpointsOf({ clientUrls }: MemberStatus): string[] {
  return clientUrls.flatMap((url) => {
    const host = hostOfUrl(url);
    if (host === 'localhost' || isEveryAddress(host)) return `127.0.0.1${url.slice(url.lastIndexOf(':'))}`;
    return isLoopback(host) ? url.replace(/^https?:\/\//, '') : [];
  });
}
