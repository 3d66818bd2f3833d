/**
 * A member is the process that answers at a URL which the operator has given to this cluster. DESIGN.md, "Who is a member", explains this
 * rule and its limits. The functions are pure.
 *
 * For example, a, b and c run at 10.0.0.1, 10.0.0.2 and 10.0.0.3. Somebody copies the disk of c, and starts the copy at 10.0.0.9. The copy
 * has the IDs of c and of the cluster, so IDs cannot tell the two apart. But each process draws a random incarnation at its start.
 * 1. a dials 10.0.0.3, the URL that it was given for c, and learns the incarnation that answers there.
 * 2. c dials a, and names that incarnation. So c is the member, and a takes its messages.
 * 3. The copy dials a, and names another incarnation. a refuses it, even while c is down, so the copy's votes never count.
 * 4. The operator moves c on purpose, with `member update` to 10.0.0.9. Once the link to 10.0.0.3 is down, a dials the new URL, and the
 *    process that answers there is the member.
 */
import { canonicalUrl } from '../../../base/util/net/addresses.js';
import type { MembersResponse } from '../requests/members-response.js';
import type { Dialer } from './handshake.js';

/** What a member has learned about a peer by dialing it. */
export interface DialedPeer {
  readonly urls: readonly string[];
  /** Monotonic clock time in ms when the peer was connected; -1 if it is not. */
  readonly activeSince: number;
  /** The peer's addresses, with the connected address first. */
  readonly addresses: readonly string[];
  /** For each address, the incarnation of the last process that has answered our dial there with the peer's IDs. */
  readonly incarnations: ReadonlyMap<string, string>;
}

/** What a member knows when it reads another member's record of the cluster. */
export interface OwnView {
  /** All IDs are hexadecimal. */
  readonly clusterId: string;
  readonly memberId: string;
  /** The members that have a name in its own record. Only by its name can a peer be found in the list after its URL has changed. */
  readonly knownIds: readonly string[];
  readonly peerUrls: readonly string[];
  readonly appliedIndex: number;
  /** The entries of --members-file; none without that flag. */
  readonly listed: readonly { readonly name: string; readonly peerUrls: readonly string[] }[];
  /** The URLs that are given for the other members. */
  readonly givenUrls: readonly string[];
  readonly isQuorumConnected: boolean;
}

/** Whether one of `urls` has the host and port of a given URL. A member that changes from http to https stays where it is. */
export function isGiven(urls: readonly string[], given: readonly string[]): boolean {
  const addresses = new Set(given.map(hostAndPort));
  return urls.some((url) => addresses.has(hostAndPort(url)));
}

function hostAndPort(url: string): string {
  return canonicalUrl(url).replace(/^https?:\/\/|\/$/g, '');
}

/** @param link our own link to the member whose ID the dialer has */
export function isMember(dialer: Dialer, link: DialedPeer, ownUrls: readonly string[]): boolean {
  const hasAnsweredAt = (address: string): boolean => link.incarnations.get(address) === dialer.incarnation;
  if (link.activeSince >= 0) return hasAnsweredAt(link.addresses[0] as string);
  if (dialer.incarnation === '') return isGiven(dialer.peerUrls, link.urls);
  if (link.addresses.some(hasAnsweredAt)) return true;
  // While the peers change to TLS, a member without certificates cannot dial those that have changed.
  return hasTls(dialer.peerUrls) && !hasTls(ownUrls) && isGiven(dialer.peerUrls, link.urls);
}

export function hasTls(urls: readonly string[]): boolean {
  return urls.some((url) => url.startsWith('https:'));
}

/** Returns the http form of each https URL. */
export function withoutTls(urls: readonly string[]): string[] {
  return urls.filter((url) => hasTls([url])).map((url) => url.replace('https:', 'http:'));
}

/** Whether the URLs in a record, which was read at `url`, count as given. */
export function recordCounts(record: MembersResponse, url: string, own: OwnView): boolean {
  if (record.clusterId !== own.clusterId) return false;
  // An older record may name an address that its member has left, and where its old disk runs again.
  if (record.appliedIndex !== undefined && record.appliedIndex <= own.appliedIndex) return false;
  if (isGiven([url], own.givenUrls)) return !mayBeForcedCopy(record, own);
  return !own.isQuorumConnected && includesUs(record, own) && agreesWithOwnList(record, own);
}

/** A forced copy of a peer may run on a dead member's machine. If this member was really removed, that peer says so at its own URL. */
function mayBeForcedCopy({ members }: MembersResponse, { memberId, knownIds }: OwnView): boolean {
  return members.every(({ id }) => id !== memberId) && members.some(({ id }) => knownIds.includes(id));
}

/** A forced copy has removed this member, and copies with a list of their own expect it somewhere else. */
function includesUs({ members, list, unlistedUrls = [] }: MembersResponse, { memberId, peerUrls }: OwnView): boolean {
  const recorded = members.find(({ id }) => id === memberId)?.peerUrls ?? [];
  if (!isGiven(peerUrls, recorded)) return false;
  return list === undefined ? !isGiven(peerUrls, unlistedUrls) : isGiven(peerUrls, list.key.split(/[ =,]/));
}

function agreesWithOwnList({ members }: MembersResponse, { listed }: OwnView): boolean {
  return listed.every((entry) =>
    members.every(({ name, peerUrls }) => name !== entry.name || isGiven(peerUrls, entry.peerUrls)),
  );
}
