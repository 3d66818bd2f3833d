import { parseGoTime } from '../../../../base/go/time.js';
import type { KvRow } from '../../../../base/util/interfaces/env.js';
import { Bucket } from '../../../storage/backend/index.js';
import { MemberRecord } from '../../state/member-record.js';

/** Node of etcd's v2 store. A file has no children. */
interface V2Node {
  readonly Path: string;
  readonly CreatedIndex: 0;
  readonly ModifiedIndex: 0;
  readonly ExpireTime: string;
  readonly Value: string;
  readonly Children: Readonly<Record<string, V2Node>> | null;
}

type Tree = { readonly [name: string]: Tree | string };

/**
 * Writes the v2 store that an etcd snapshot has beside the database. Since etcd 3.5 that store only repeats the members and the cluster's
 * version. But an etcd whose v2 store lacks them panics when they change.
 */
export function v2StoreJson(
  members: readonly MemberRecord[],
  removed: readonly string[],
  clusterVersion: string | null,
): string {
  const tree: Tree = {
    '0': {
      members: Object.fromEntries(members.map((member) => [member.id.toString(16), attributesOf(member)])),
      removed_members: Object.fromEntries(removed.map((id) => [id, ''])),
      ...(clusterVersion !== null && { version: clusterVersion }),
    },
    '1': {},
  };
  return JSON.stringify({ Root: nodeOf('/', tree), CurrentIndex: 0, CurrentVersion: 2 });
}

/**
 * Reads the members of a v2 store, as rows of their buckets. etcd 3.5 takes its members from the v2 store, and its database may be wrong:
 * before 3.5.20 a member's row never changes, so the row lacks the name, a promotion and new URLs.
 * @returns no bucket if the store lists no members
 * @throws SyntaxError
 */
export function memberRowsOf(v2Store: string): Map<Bucket, KvRow[]> {
  const root = v2Store === '' ? undefined : (JSON.parse(v2Store) as { Root?: V2Node }).Root;
  const cluster = root?.Children?.['0']?.Children;
  const rowsOf = (folder: string, value: (id: string, node: V2Node) => string): KvRow[] =>
    Object.entries(cluster?.[folder]?.Children ?? {})
      .map(([id, node]): KvRow => [Buffer.from(id), Buffer.from(value(id, node))])
      .sort(([a], [b]) => a.compare(b));
  const members = rowsOf('members', (id, { Children }) => {
    const { peerUrls, isLearner } = MemberRecord.parse(Children?.raftAttributes?.Value ?? '{}');
    const { name, clientUrls } = MemberRecord.parse(Children?.attributes?.Value ?? '{}');
    return new MemberRecord(BigInt(`0x${id}`), peerUrls, isLearner, name, clientUrls).json();
  });
  if (members.length === 0) return new Map();
  return new Map([
    [Bucket.members, members],
    [Bucket.membersRemoved, rowsOf('removed_members', () => 'removed')],
  ]);
}

/**
 * Lists the keys and directories that clients have written to a v2 store, each with the Unix time in ms at which it expires. The
 * path of a directory ends in a slash.
 * @throws SyntaxError
 */
export function v2NodesOf(v2Store: string): [path: string, end: number][] {
  const root = v2Store === '' ? undefined : (JSON.parse(v2Store) as { Root?: V2Node }).Root;
  const below = ({ Path, Children, ExpireTime }: V2Node): [string, number][] => {
    const path = `${Path.slice('/1'.length)}${Children === null ? '' : '/'}`;
    return [[path, parseGoTime(ExpireTime) ?? Infinity], ...Object.values(Children ?? {}).flatMap(below)];
  };
  return Object.values(root?.Children?.['1']?.Children ?? {}).flatMap(below);
}

function attributesOf({ peerUrls, isLearner, name, clientUrls }: MemberRecord): Tree {
  return {
    raftAttributes: JSON.stringify({ peerURLs: peerUrls, ...(isLearner && { isLearner }) }),
    ...(name !== '' && { attributes: JSON.stringify({ name, clientURLs: clientUrls }) }),
  };
}

function nodeOf(path: string, content: Tree | string): V2Node {
  const prefix = path === '/' ? path : `${path}/`;
  const isFile = typeof content === 'string';
  return {
    Path: path,
    CreatedIndex: 0,
    ModifiedIndex: 0,
    ExpireTime: '0001-01-01T00:00:00Z',
    Value: isFile ? content : '',
    Children: isFile
      ? null
      : Object.fromEntries(Object.entries(content).map(([name, child]) => [name, nodeOf(`${prefix}${name}`, child)])),
  };
}
