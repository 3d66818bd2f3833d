import assert from 'node:assert/strict';
import fc from 'fast-check';
import type { AnyCodec } from '../../../../src/base/wire/index.js';
import { RPCS, TxnRequest } from '../../../../src/base/wire/index.js';
import { fromJson } from '../../../../src/store/gateway/json/codec/decode.js';
import { toJson } from '../../../../src/store/gateway/json/codec/encode.js';
import { JsonError } from '../../../../src/store/gateway/json/codec/json-error.js';
import { JsonSplitter } from '../../../../src/store/gateway/json/codec/splitter.js';
import type { FuzzTarget } from '../target.js';
import { asJson, nestedTxn, oddMessage, PROTOTYPE_NAMES } from './messages.js';
import { accepts, anyOf, chunksOf, mostly, part } from './parts.js';

const CODECS: AnyCodec[] = [...new Set(RPCS.filter((rpc) => rpc.gateway.length > 0).map((rpc) => rpc.request))];

export const JSON_WORDS = [
  ...'{ } [ ] : , " null true false - . e E+ 0 = \\ \\u0000 \\ud83d \\ud83d\\ude00 1.50e2 100e-2 0.0 ,"lease":null ,"version":0 \\n é {"a": "a":1, [[ {}'.split(
    ' ',
  ),
  ...PROTOTYPE_NAMES,
];

const requests = CODECS.map((codec, i) =>
  fc.array(oddMessage(codec), { minLength: 1, maxLength: 2 }).map((list) => part(i, list.map(asJson).join('\n'))),
);
const others = fc.oneof(
  anyOf([249, 250, 251]).map((depth) => asJson(nestedTxn(TxnRequest, [], depth))),
  fc.json({ stringUnit: 'binary' }).map((json) => `{"unknown":${json}}`),
);

/** Reads one value, which must also be JSON to Node, and must stay the same through protobuf and JSON again. */
function read(codec: AnyCodec, json: Buffer): void {
  JSON.parse(json.toString());
  const again = (body: Buffer): string => toJson(codec, codec.decode(fromJson(codec, body, Infinity).bytes!));
  const text = again(json);
  JSON.parse(text);
  assert.equal(again(Buffer.from(text)), text);
}

/** The first byte picks the request; the rest is a body with one or more of them. */
export const jsonGateway: FuzzTarget = {
  name: 'json-gateway',
  inputs: mostly(
    fc.noBias(fc.oneof(...requests)),
    others.map((json) => part(CODECS.indexOf(TxnRequest), json)),
  ),
  words: JSON_WORDS,
  costFactor: 3,
  run(input) {
    const codec = CODECS[(input[0] ?? 0) % CODECS.length]!;
    const splitter = new JsonSplitter();
    for (const chunk of [...chunksOf(input.subarray(1)), null]) {
      if (chunk === null) splitter.end();
      else splitter.push(chunk);
      for (let piece = splitter.next(); piece.kind !== 'more' && piece.kind !== 'end'; piece = splitter.next()) {
        if (piece.kind === 'error') return false;
        const { bytes } = piece;
        if (!accepts(JsonError, () => read(codec, bytes))) return false;
      }
    }
    return true;
  },
};
