/** Draws every field of the requests of KV and Watch. The differential test uses a few keys, and the workloads use large stores. */
import fc from 'fast-check';
import type { Json } from '../clients/etcd-proto.js';

type Text = fc.Arbitrary<string>;

/** The values that fields are drawn from. */
export interface Vocabulary {
  readonly key: Text;
  /** The fields `key` and `range_end`. */
  readonly span: fc.Arbitrary<Json>;
  readonly value: Text;
  readonly lease: Text;
  readonly revision: Text;
  /** A bound on the revisions of a range's keys. */
  readonly filter: Text;
  readonly limit: Text;
  /** The number in a compare. */
  readonly operand: Text;
  /** Whether some requests have unknown enum values, or fields that contradict each other. */
  readonly hasMistakes: boolean;
}

export const yes = fc.constant(true);

/** A field that is there once in `n` requests. */
export function once<T>(n: number, arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> {
  return fc.oneof({ weight: n - 1, arbitrary: fc.constant(undefined) }, { weight: 1, arbitrary });
}

/** Draws a message without the fields that are not there. The fields of `span` become fields of the message. */
export function message(fields: { [name: string]: fc.Arbitrary<unknown> }): fc.Arbitrary<Json> {
  return fc.record(fields).map(({ span, ...rest }) => present({ ...(span as Json | undefined), ...rest }));
}

function present(fields: Json): Json {
  return Object.fromEntries(Object.entries(fields).filter(([, field]) => field !== undefined));
}

/** The field that holds a compare's operand, for each target. */
const UNIONS = ['version', 'create_revision', 'mod_revision', 'value', 'lease'];

export function requestsOf({ key, span, value, lease, revision, filter, limit, operand, hasMistakes }: Vocabulary) {
  const mistake = <T>(n: number, arbitrary: fc.Arbitrary<T>) =>
    hasMistakes ? once(n, arbitrary) : fc.constant(undefined);
  const enumeration = (max: number) =>
    fc.tuple(mistake(30, fc.constantFrom(max + 1, -1)), fc.nat(max)).map(([unknown, known]) => unknown ?? known);

  const plainFields = {
    span,
    limit: once(3, limit),
    revision: once(2, revision),
    serializable: once(3, yes),
    keys_only: once(4, yes),
    count_only: once(7, yes),
  };
  /** A range without the order and filters that RangeStream refuses. */
  const plainRange = message(plainFields);
  const range = message({
    ...plainFields,
    sort_order: once(2, enumeration(2)),
    sort_target: once(2, enumeration(4)),
    min_mod_revision: once(6, filter),
    max_mod_revision: once(6, filter),
    min_create_revision: once(6, filter),
    max_create_revision: once(6, filter),
  });

  const put = message({
    key,
    value,
    lease: once(3, lease),
    prev_kv: once(3, yes),
    ignore_value: once(8, yes),
    ignore_lease: once(8, yes),
    givesIgnored: mistake(10, fc.constantFrom('value', 'lease')),
  }).map(({ givesIgnored, ...req }) =>
    present({
      ...req,
      value: req.ignore_value && givesIgnored !== 'value' ? undefined : req.value,
      lease: req.ignore_lease && givesIgnored !== 'lease' ? undefined : req.lease,
    }),
  );

  const deleteRange = message({ span, prev_kv: once(3, yes) });

  const compare = message({
    result: enumeration(3),
    target: enumeration(4),
    span: fc.oneof(message({ key }), span),
    union: mistake(12, fc.constantFrom(-1, 0, 1, 2, 3, 4)),
    number: operand,
    bytes: value,
  }).map(({ union, number, bytes, ...rest }) => {
    const name = UNIONS[(union ?? rest.target) as number];
    return name === undefined ? rest : { ...rest, [name]: name === 'value' ? bytes : number };
  });

  const { txn, op } = fc.letrec<{ txn: Json; op: Json }>((tie) => ({
    txn: fc.record({
      compare: fc.array(compare, { maxLength: 3 }),
      success: fc.array(tie('op'), { maxLength: 4 }),
      failure: fc.array(tie('op'), { maxLength: 3 }),
    }),
    op: fc.oneof(
      { maxDepth: 3, depthSize: 'small' },
      { weight: 30, arbitrary: range.map((request_range) => ({ request_range })) },
      { weight: 60, arbitrary: put.map((request_put) => ({ request_put })) },
      { weight: 30, arbitrary: deleteRange.map((request_delete_range) => ({ request_delete_range })) },
      { weight: Number(hasMistakes), arbitrary: fc.constant({}) },
      { weight: 15, arbitrary: tie('txn').map((request_txn) => ({ request_txn })) },
    ),
  }));

  return { range, plainRange, put, deleteRange, txn, op };
}

export interface WatchVocabulary {
  readonly span: fc.Arbitrary<Json>;
  readonly start: fc.Arbitrary<string | undefined>;
  readonly filter: fc.Arbitrary<number>;
  readonly watchId: Text;
}

export function watchCreationsOf({ span, start, filter, watchId }: WatchVocabulary): fc.Arbitrary<Json> {
  return message({
    span,
    start_revision: start,
    prev_kv: once(3, yes),
    filters: once(4, fc.array(filter, { maxLength: 2 })),
    progress_notify: once(8, yes),
    fragment: once(4, yes),
    watch_id: once(4, watchId),
  });
}
