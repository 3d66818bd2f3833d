import assert from 'node:assert/strict';
import fc from 'fast-check';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import { Entry, entryWire, HardState, Metadata, WalRecordType, WalSnapshot } from '../../../../src/base/wire/index.js';
import { WalEncoder } from '../../../../src/store/storage/wal/encoder.js';
import { segmentName } from '../../../../src/store/storage/wal/format.js';
import { Wal, WalError } from '../../../../src/store/storage/wal/index.js';
import { encodeMark, encodePromise, MARK_BYTES } from '../../../../src/store/storage/wal/mark.js';
import { DIR, diskWith, IDENTITY, MARK, show } from '../../../store/storage/wal/harness.js';
import type { FuzzTarget } from '../target.js';
import { accepts, anyOf, bytes, joinParts, mostly, part, RAW, SEPARATOR, splitParts } from './parts.js';

/** Parts are `record type, data`, or one of these. The first is `index, term, entries to keep` of the state. */
const SEGMENT = 0xfe;
const MARK_HERE = 0xfd;
const OWN_MARK = 0xfc;
/** `position, bits`: flips bits in the record before, after its checksum was made. */
const ROT = 0xfb;

const STEPS = ['entry', 'entry', 'entry', 'entry', 'state', 'term', 'rewind', 'snapshot', 'segment', 'mark'] as const;

const logs = fc
  .tuple(
    fc.tuple(fc.nat(4), fc.nat(3), fc.nat(3)),
    fc.array(fc.tuple(mostly(anyOf(STEPS), anyOf(['raw', 'own mark', 'rot', 'rot']), 20), fc.nat(3), bytes(12)), {
      size: 'medium',
    }),
  )
  .map(([from, steps]) => {
    let [index, term] = [0, 1];
    const segment = () => [
      part([SEGMENT, index === 0 ? 0 : index + 1]),
      part(WalRecordType.CRC),
      part(WalRecordType.METADATA, Metadata.encode(IDENTITY)),
    ];
    const first = [part(from), ...segment()];
    const later = steps.flatMap(([step, n, data]) => {
      if (step === 'rewind') index = Math.max(0, index - n);
      if (step === 'rewind' || step === 'term') term++;
      switch (step) {
        case 'state':
          return part(WalRecordType.STATE, HardState.encode({ term, vote: BigInt(n), commit: index }));
        case 'snapshot':
          return part(WalRecordType.SNAPSHOT, WalSnapshot.encode({ index: Math.max(1, index + 1 - n), term }));
        case 'segment':
          return segment();
        case 'mark':
          return part(MARK_HERE);
        case 'own mark':
          return part(OWN_MARK, encodeMark(n, 0, 8 * n, 0, n === 1, encodePromise(null, IDENTITY)));
        case 'rot':
          return part(ROT, data);
        case 'raw':
          return part(RAW, data);
        default:
          return part(WalRecordType.ENTRY, entryWire(new Entry(0, term, ++index, data)));
      }
    });
    return joinParts([...first, ...later]);
  });

function filesOf(parts: readonly Buffer[]): Map<string, Buffer> {
  const encoder = new WalEncoder(0);
  const segments: { index: number; chunks: Buffer[]; size: number }[] = [];
  const files = new Map<string, Buffer>();
  for (const one of parts) {
    const [type = 0, data, last] = [one[0], one.subarray(1), segments.at(-1)];
    if (type === SEGMENT || last === undefined) segments.push({ index: data[0] ?? 0, chunks: [], size: 0 });
    else if (type === MARK_HERE) {
      files.set(MARK, encodeMark(0, segments.length - 1, last.size, encoder.crc, false, encodePromise(null, IDENTITY)));
    } else if (type === ROT) {
      const frame = last.chunks.at(-1);
      if (frame !== undefined && frame.length > 0) frame[(data[0] ?? 0) % frame.length]! ^= data[1] ?? 1;
    } else if (type === OWN_MARK) {
      const mark = Buffer.concat([data], MARK_BYTES);
      mark.writeUInt32LE(crc32c(mark.subarray(0, -4)), MARK_BYTES - 4);
      files.set(MARK, mark);
    } else {
      encoder.begin(WalEncoder.room(data.length));
      if (type !== RAW) encoder.record(type, data);
      const frame = type === RAW ? data : Buffer.concat(encoder.finish());
      last.chunks.push(frame);
      last.size += frame.length;
    }
  }
  segments.forEach(({ index, chunks }, i) => void files.set(`${DIR}/${segmentName(i, index)}`, Buffer.concat(chunks)));
  return files;
}

export const wal: FuzzTarget = {
  name: 'wal',
  inputs: logs,
  words: [SEPARATOR],
  costFactor: 2,
  run(input) {
    const [[index = 0, term = 0, keepEntries = 0] = [], ...parts] = splitParts(input, 2000);
    const { disk, time } = diskWith(filesOf(parts));
    const read = (): string => {
      const opened = Wal.open(disk, DIR, { index, term }, { keepEntries, segmentBytes: 4096 });
      const all = [...opened.older, ...opened.entries];
      all.forEach((entry, i) => void assert.equal(entry.index, index - opened.older.length + 1 + i));
      opened.wal.close(() => {});
      time.run();
      return show(opened);
    };
    let content = '';
    if (!accepts(WalError, () => (content = read()))) return false;
    assert.equal(read(), content, 'the repaired log reads differently');
    return true;
  },
};
