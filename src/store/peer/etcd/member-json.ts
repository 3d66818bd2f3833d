import { hex, parseHex } from '../../../base/util/bytes/hex.js';

/** Member in the response to the request `members`. `id` is hexadecimal. */
export interface ListedMember {
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Empty if the member was never started. */
  readonly clientUrls: readonly string[];
  /** Absent in responses of older versions. */
  readonly isLearner?: boolean;
}

/** Writes etcd's JSON of a member. JSON.stringify cannot write its id, a 64-bit number. */
export function memberJson({ id, name, peerUrls, clientUrls, isLearner }: ListedMember): string {
  const rest = {
    peerURLs: peerUrls,
    ...(isLearner === true && { isLearner }),
    ...(name !== '' && { name }),
    ...(clientUrls.length > 0 && { clientURLs: clientUrls }),
  };
  return `{"id":${parseHex(id)},${JSON.stringify(rest).slice(1)}`;
}

/** @throws if the JSON is not a list of members */
export function parseMembers(json: string): ListedMember[] {
  const members: unknown = JSON.parse(json.replace(/"id":\s*(\d+)/g, '"id":"$1"'));
  if (!Array.isArray(members)) throw new RangeError('not a list of members');
  return members.map((member: Readonly<Record<string, unknown>>) => ({
    id: hex(BigInt(String(member.id))),
    name: String(member.name ?? ''),
    peerUrls: strings(member.peerURLs),
    clientUrls: strings(member.clientURLs),
    isLearner: member.isLearner === true,
  }));
}

function strings(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : [];
}
