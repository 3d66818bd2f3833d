import assert from 'node:assert/strict';
import fc from 'fast-check';
import type { AnyCodec } from '../../../../src/base/wire/index.js';
import * as wire from '../../../../src/base/wire/index.js';
import { unknownField } from '../../../base/wire/arbitraries.js';
import type { FuzzTarget } from '../target.js';
import { asProtobuf, nestedTxn, oddMessage } from './messages.js';
import { accepts, anyOf, mostly, part } from './parts.js';

const CODECS = Object.values(wire).filter((value): value is AnyCodec => typeof value === 'object' && 'decode' in value);

const anyMessage = () =>
  fc.noBias(
    fc.oneof(
      ...CODECS.map((codec, i) =>
        fc
          .tuple(oddMessage(codec, 3), fc.array(unknownField, { maxLength: 1 }))
          .map(([fields, unknown]) => part(i, asProtobuf(fields), ...unknown)),
      ),
    ),
  );
const deepTxn = anyOf([100, 249, 250, 251]).map((depth) =>
  part(CODECS.indexOf(wire.TxnRequest), asProtobuf(nestedTxn(wire.TxnRequest, [], depth))),
);

/** The first byte picks a codec, generic or written by hand. */
export const protobuf: FuzzTarget = {
  name: 'protobuf',
  inputs: mostly(anyMessage(), deepTxn, 50),
  run(input) {
    const codec = CODECS[(input[0] ?? 0) % CODECS.length]!;
    const bytes = input.subarray(1);
    accepts(wire.WireError, () => wire.decodeInternalRequest(bytes));
    let message: object = {};
    if (!accepts(wire.WireError, () => (message = codec.decode(bytes)))) return false;
    if (codec.name.endsWith('Request')) wire.describeRequest(message);
    const encoded = codec.encode(message);
    assert(codec.encode(codec.decode(encoded)).equals(encoded), `${codec.name} changes when it is written and read`);
    if (codec === wire.KeyValue) wire.stripValue(encoded);
    return true;
  },
};
