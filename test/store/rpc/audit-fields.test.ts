/** The fields of each request, as the codecs list them, against the line of the audit log. */
import { expect, test } from 'vitest';
import type { AnyCodec, NamedField, Rpc } from '../../../src/base/wire/index.js';
import {
  Auth,
  Keel,
  KV,
  Maintenance,
  RPCS,
  shortNameOf,
  Watch,
  WatchCreateRequest,
} from '../../../src/base/wire/index.js';
import { detailsOf } from '../../../src/store/rpc/interceptors/audit/audit-fields.js';

const SECRETS = ['value', 'password', 'hashedPassword'];
const DEPTH_MAX = 4;

interface Variant {
  readonly path: string;
  /** Messages that differ in the field at the end of the path, and in nothing else. */
  readonly messages: readonly object[];
}

function valuesOf({ kind, enums }: NamedField): unknown[] {
  if (enums !== null) return Object.values(enums);
  if (kind === 'bool') return [false, true];
  if (kind === 'bytes') return [Buffer.from('one'), Buffer.from('two')];
  if (kind === 'id' || kind === 'uid') return [0n, 1n, 2n];
  return ['key', 'text', 'string'].includes(kind) ? ['', 'one', 'two'] : [0, 1, 2];
}

function variantsOf(codec: AnyCodec, depth = 0): Variant[] {
  if (depth > DEPTH_MAX) return [];
  return codec.fields.flatMap((field) => {
    const { name, oneof, repeated, number } = field;
    const withValue = (value: unknown): object => {
      const chosen = oneof === null ? {} : { [oneof.tag]: number };
      return codec.make({ ...chosen, [oneof?.value ?? name]: repeated ? [value] : value });
    };
    if (field.message === null) return [{ path: name, messages: valuesOf(field).map(withValue) }];
    return variantsOf(field.message(), depth + 1).map(({ path, messages }) => ({
      path: `${name}.${path}`,
      messages: messages.map(withValue),
    }));
  });
}

// A batch has no line, since each of its calls has one.
test.each(RPCS.filter((rpc) => rpc !== Keel.Batch).map((rpc) => [shortNameOf(rpc), rpc] as const))(
  'the line of %s shows every field of its request, except values and passwords',
  (_, rpc) => {
    for (const { path, messages } of variantsOf(rpc === Watch.Watch ? WatchCreateRequest : rpc.request)) {
      const lines = new Set(messages.map((message) => JSON.stringify(detailsOf(rpc, message, null))));
      const isSecret = SECRETS.includes(path.slice(path.lastIndexOf('.') + 1));
      expect({ path, lines: lines.size }).toEqual({ path, lines: isSecret ? 1 : messages.length });
    }
  },
);

test('the fields of earlier releases keep their names and forms', () => {
  const lineOf = <Req>(rpc: Rpc<Req, any>, request: Partial<Req>) =>
    detailsOf(rpc as Rpc, rpc.request.make(request), null);
  const perm = { permType: 0, key: 'a', rangeEnd: 'b' };
  expect([
    lineOf(Maintenance.Alarm, { action: 2, memberId: 255n, alarm: 1 }),
    lineOf(Maintenance.MoveLeader, { targetId: 255n }),
    lineOf(KV.Put, { key: 'a', lease: 255n }),
    lineOf(Auth.RoleGrantPermission, { name: 'r', perm }),
  ]).toEqual([
    { action: 2, memberId: 'ff', alarm: 1 },
    { targetId: 'ff' },
    { key: 'a', lease: 'ff' },
    { name: 'r', perm: { perm_type: 'READ', key: 'a', range_end: 'b' } },
  ]);
});
