import { memberUrlError } from '../../../base/go/url.js';
import type { Env, Net, TimerHandle } from '../../../base/util/interfaces/env.js';
import { canonicalHost, canonicalUrl, hostOfUrl } from '../../../base/util/net/addresses.js';

export const TCP_ONLY =
  'peers are reached by TCP only, so only a member without peers may have a Unix socket as its peer URL';

/**
 * Checks the peer URLs of a client's request: http or https with host:port and no path, or a unix socket.
 * @returns the trimmed URLs, sorted; null if the list is empty or any URL is invalid
 */
export function checkPeerUrls(urls: readonly string[]): string[] | null {
  if (urls.length === 0) return null;
  const checked: string[] = [];
  for (const url of urls) {
    const trimmed = url.trim();
    if (memberUrlError(trimmed) !== null) return null;
    checked.push(trimmed);
  }
  return checked.sort();
}

/**
 * Whether another member has one of these URLs in a different spelling. Checked before a change is proposed, since the apply compares URLs
 * only as text, as in etcd.
 */
export function isRespelled(
  urls: readonly string[],
  id: bigint,
  members: readonly { readonly id: bigint; readonly peerUrls: readonly string[] }[],
): boolean {
  const taken = members.flatMap((member) => (member.id === id ? [] : member.peerUrls));
  return urls.some((url) => taken.some((other) => other !== url && canonicalUrl(other) === canonicalUrl(url)));
}

/** Returns a text that is the same for all spellings and orders of a member's peer URLs. */
export function urlsKey(urls: readonly string[]): string {
  return urls
    .map((url) => canonicalUrl(url))
    .sort()
    .join();
}

/** A name may appear in DNS some time after its host has started. Both times are etcd's. */
const NAME_WAIT_MS = 30_000;
const NAME_RETRY_MS = 1000;

/**
 * Finds the list in `lists` with the same addresses as `urls`. Host names are resolved, as in etcd, but only if no list is
 * equal as text. The first match ends the search, so an unanswered lookup for another list delays nothing.
 * @param cb receives the index in `lists`, or -1 and the hosts that have no address
 * @param env if given, hosts without an address are looked up again for up to NAME_WAIT_MS
 */
export function findSameUrls(
  net: Pick<Net, 'lookup'>,
  urls: readonly string[],
  lists: readonly (readonly string[])[],
  cb: (index: number, unresolved: string[]) => void,
  env?: Pick<Env, 'timers' | 'log'>,
): void {
  const addresses = new Map<string, string[]>();
  const spellings = (url: string): string[] => [
    canonicalUrl(url),
    ...(addresses.get(hostOfUrl(url)) ?? []).map((address) => canonicalUrl(url, canonicalHost(address))),
  ];
  const covers = (a: readonly string[], b: readonly string[]): boolean =>
    a.every((url) => spellings(url).some((spelling) => b.flatMap(spellings).includes(spelling)));
  const find = (): number =>
    lists.findIndex((list) => list.length === urls.length && covers(list, urls) && covers(urls, list));
  const text = (list: readonly string[]): string => [...list].sort().join();
  const exact = lists.findIndex((list) => text(list) === text(urls));
  if (exact >= 0) return cb(exact, []);

  // Resolve only the lists with the same schemes and ports, since no other list can match.
  const shape = (list: readonly string[]): string => text(list.map((url) => canonicalUrl(url, '')));
  const possible = lists.filter((list) => shape(list) === shape(urls)).flat();
  const unresolved = new Set([...urls, ...possible].map(hostOfUrl).filter((host) => host !== ''));
  if (find() >= 0 || possible.length === 0 || unresolved.size === 0) return cb(find(), []);

  const timers: TimerHandle[] = [];
  let left = unresolved.size;
  let isOver = false;
  const finish = (): void => {
    isOver = true;
    for (const timer of timers) env?.timers.clear(timer);
    cb(find(), find() < 0 ? [...unresolved] : []);
  };
  const resolve = (host: string, isFirst: boolean): void =>
    net.lookup(host, (found) => {
      if (isOver) return;
      if (found.length === 0 && env !== undefined) {
        if (isFirst) env.log.warn('failed to resolve URL Host; waiting for it', { host, 'timeout-ms': NAME_WAIT_MS });
        timers.push(env.timers.set(NAME_RETRY_MS, () => resolve(host, false)));
        return;
      }
      addresses.set(host, found);
      if (found.length > 0) unresolved.delete(host);
      if (--left === 0 || find() >= 0) finish();
    });
  if (env !== undefined) timers.push(env.timers.set(NAME_WAIT_MS, finish));
  for (const host of [...unresolved]) resolve(host, true);
}
