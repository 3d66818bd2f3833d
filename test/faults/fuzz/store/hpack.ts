import assert from 'node:assert/strict';
import fc from 'fast-check';
import { HpackDecoder } from '../../../../src/base/h2/hpack/decoder.js';
import { HpackEncoder, Indexing } from '../../../../src/base/h2/hpack/encoder.js';
import type { Field } from '../../../../src/base/h2/hpack/field.js';
import type { FuzzTarget } from '../target.js';

const TABLE_BYTES = 4096;
const LIST_BYTES = 1 << 16;

const text = fc.oneof(
  fc.constantFrom(':method', ':path', 'POST', '/', 'content-type', 'te', '', 'x'.repeat(4063), '\xff'.repeat(300)),
  fc.string(),
  fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('latin1')),
);
const fields = fc.array(fc.tuple(text, text, fc.constantFrom(...Object.values(Indexing))), { maxLength: 40 });

export const hpack: FuzzTarget = {
  name: 'hpack',
  inputs: fc.tuple(fc.array(fc.nat(TABLE_BYTES), { maxLength: 2 }), fields).map(([sizes, list]) => {
    const encoder = new HpackEncoder();
    for (const size of sizes) encoder.setTableSizeMax(size);
    encoder.begin();
    for (const [name, value, indexing] of list) encoder.add(name, value, indexing);
    return encoder.finish();
  }),
  run(input) {
    const decoder = new HpackDecoder(TABLE_BYTES);
    const list: Field[] = [];
    if (decoder.decode(input, 0, input.length, list, LIST_BYTES) < 0) return false;
    // The second time, the block meets the table that it filled.
    decoder.decode(input, 0, input.length, [], LIST_BYTES);
    assert(decoder.tableSize <= TABLE_BYTES);

    const encoder = new HpackEncoder();
    encoder.begin();
    for (const { name, value } of list) encoder.add(name, value, Indexing.ADD);
    const block = encoder.finish();
    const again: Field[] = [];
    new HpackDecoder(TABLE_BYTES).decode(block, 0, block.length, again, LIST_BYTES);
    assert.deepEqual(again, list);
    return true;
  },
};
