/** Every request that names keys needs the right kind of permission on all of them, whichever way it reaches the member. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RequestOp, Rpc } from '../../../src/base/wire/index.js';
import { Auth, KV, PermissionType, Watch, WatchCreateRequest, WatchKind } from '../../../src/base/wire/index.js';
import { compared, del, deleteOp, perm, put, putOp, range, rangeOp, txn, txnOp } from '../auth/support/story.js';
import { carries, GuardedMember, TRANSPORTS } from './support/transports.js';

type Kind = 'READ' | 'WRITE' | 'READWRITE';
type Span = readonly [key: string, rangeEnd: string];

/** Each user has one permission. */
const USERS: Readonly<Record<string, readonly [Kind, Span]>> = {
  reader: ['READ', ['b', 'd']],
  writer: ['WRITE', ['b', 'd']],
  editor: ['READWRITE', ['b', 'd']],
  'editor-of-one-key': ['READWRITE', ['b', '']],
};

const KEYS: readonly Span[] = ['a', 'b', 'c', 'd'].map((key) => [key, '']);
const SPANS: readonly Span[] = [...KEYS, ['b', 'd'], ['a', 'c'], ['b', 'd\0'], ['b', '\0'], ['\0', '\0']];

/** Keys that tell all these spans apart. */
const SAMPLES = ['\0', 'a', 'b', 'b\0', 'c', 'd', 'e'];

function holds([key, rangeEnd]: Span, sample: string): boolean {
  if (rangeEnd === '') return sample === key;
  return key <= sample && (rangeEnd === '\0' || sample < rangeEnd);
}

function isAllowed([kind, granted]: readonly [Kind, Span], needs: Kind, asked: Span): boolean {
  const isCovered = SAMPLES.every((sample) => !holds(asked, sample) || holds(granted, sample));
  return isCovered && (kind === 'READWRITE' || kind === needs);
}

const watch = (key: string, rangeEnd: string) => ({
  kind: WatchKind.CREATE,
  request: WatchCreateRequest.make({ key, rangeEnd }),
});

/** A transaction without conditions never runs its second branch. */
const notRun = (op: RequestOp) => txn([], [], [txnOp(txn([op]))]);

type Way = readonly [string, Kind, Rpc<any, any>, (key: string, rangeEnd: string) => object, (readonly Span[])?];

const WAYS: readonly Way[] = [
  ['a range', 'READ', KV.Range, range],
  ['a serializable count', 'READ', KV.Range, (...span) => ({ ...range(...span), serializable: true, countOnly: true })],
  ['a streamed range', 'READ', KV.RangeStream, range],
  ['a watch', 'READ', Watch.Watch, watch],
  ['a put', 'WRITE', KV.Put, (key) => put(key), KEYS],
  ['a put that returns the previous value', 'READWRITE', KV.Put, (key) => put(key, { prevKv: true }), KEYS],
  ['a delete', 'WRITE', KV.DeleteRange, (...span) => del(...span)],
  ['a delete that returns the previous values', 'READWRITE', KV.DeleteRange, (...span) => del(...span, true)],
  ['a comparison', 'READ', KV.Txn, (...span) => txn([], [compared(...span)])],
  ['a range in a transaction', 'READ', KV.Txn, (...span) => txn([rangeOp(range(...span))])],
  ['a range that does not run', 'READ', KV.Txn, (...span) => notRun(rangeOp(range(...span)))],
  ['a put that does not run', 'WRITE', KV.Txn, (key) => notRun(putOp(put(key))), KEYS],
  ['a delete that does not run', 'WRITE', KV.Txn, (...span) => notRun(deleteOp(del(...span)))],
];

let member: GuardedMember;
beforeAll(async () => {
  member = await GuardedMember.start();
  const { client } = member;
  for (const [name, [kind, span]] of Object.entries(USERS)) {
    await client.ask(Auth.UserAdd, { name, password: name });
    await client.ask(Auth.RoleAdd, { name });
    await client.ask(Auth.RoleGrantPermission, { name, perm: perm(PermissionType[kind], ...span) });
    await client.ask(Auth.UserGrantRole, { user: name, role: name });
  }
  await client.ask(Auth.UserAdd, { name: 'root', password: 'root' });
  await client.ask(Auth.UserGrantRole, { user: 'root', role: 'root' });
  await client.ask(Auth.AuthEnable, {});
  for (const name of Object.keys(USERS)) expect(await client.login(name, name)).toBe('OK');
});
afterAll(() => member?.stop());

test.for(WAYS)('%s needs the permission %s on each of its keys', async ([, needs, rpc, make, spans = SPANS]) => {
  const cases = Object.entries(USERS).flatMap(([user, grant]) => spans.map((span) => ({ user, grant, span })));
  const expected = cases.filter(({ grant, span }) => isAllowed(grant, needs, span));
  for (const transport of TRANSPORTS.filter((one) => carries(one, rpc))) {
    const refused = await Promise.all(
      cases.map(({ user, span }) => member.refuses(transport, rpc, make(...span), user)),
    );
    expect(
      cases.filter((_, i) => !refused[i]),
      transport,
    ).toEqual(expected);
  }
});
