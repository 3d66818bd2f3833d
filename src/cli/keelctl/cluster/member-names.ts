import { quote } from '../../../base/go/quote.js';
import { parseInteger } from '../../../base/go/strconv.js';
import * as wire from '../../../base/wire/index.js';
import { hasCode } from '../../../tools/keys/retry.js';
import { badArgs } from '../../../tools/terminal/fail.js';
import type { Candidates } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { call } from '../rpc.js';

async function membersOf(context: Context): Promise<wire.Member[]> {
  return (await call(context, wire.Cluster.MemberList, {}, 'read')).members;
}

/**
 * Finds the member that an argument means: the one with that ID, or else the only one with that name.
 * @param refusal makes etcdctl's text for an argument that is neither a number nor a name
 * @returns an unknown ID unchanged, so that the server refuses it
 */
export async function findMemberId(context: Context, text: string, refusal: (why: string) => string): Promise<bigint> {
  const id = parseInteger(text, 16, 'ParseUint');
  const members = await membersOf(context).catch((err) => {
    // An ID works without the list. A cluster that does not answer is not waited for twice.
    if (typeof id === 'string' || hasCode(err, 'ERR_DEADLINE_EXCEEDED')) throw err;
    return [];
  });
  const isName = text !== '' && !members.some((member) => member.id === id);
  const named = isName ? members.filter(({ name }) => name === text) : [];
  if (named.length === 1) return named[0]!.id;
  if (named.length > 1) {
    const ids = named.map((member) => member.id.toString(16)).join(', ');
    throw badArgs(`${named.length} members have the name ${quote(text)}; use one of their IDs: ${ids}`);
  }
  if (typeof id === 'string') throw badArgs(refusal(id));
  return id;
}

export async function memberCandidates(context: Context): Promise<Candidates> {
  const members = await membersOf(context);
  return members.flatMap(({ id, name }): Candidates => {
    const hex = id.toString(16);
    const isUnique = name !== '' && members.filter((other) => other.name === name).length === 1;
    return [[hex, name], ...(isUnique ? [[name, hex] as const] : [])];
  });
}
