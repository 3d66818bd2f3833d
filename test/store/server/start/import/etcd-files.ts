/** The files of an etcd, written record by record. */
import { crc32c } from '../../../../../src/base/util/bytes/crc32c.js';
import { hex, hex16 } from '../../../../../src/base/util/bytes/hex.js';
import type { HardState } from '../../../../../src/base/wire/index.js';
import {
  EMPTY,
  Entry,
  EntryType,
  entryWire,
  Metadata,
  RaftSnapshot,
  SnapFile,
  V2Request,
  WalRecordType,
  WalSnapshot,
} from '../../../../../src/base/wire/index.js';
import type { ConfState } from '../../../../../src/store/raft/index.js';
import type { MemberRecord } from '../../../../../src/store/server/state/member-record.js';
import { WalEncoder } from '../../../../../src/store/storage/wal/encoder.js';
import type { Buckets, Row } from '../database.js';
import { databaseOf, putAt, uint64 } from '../database.js';
import { FIRST_SEGMENT, Host, LOG_DIR } from '../host.js';
import type { Payload } from '../members.js';
import { add, entriesOf, idOf, normal, OWN, recordOf } from '../members.js';

export const [SNAP_DIR, DB] = ['/d/member/snap', '/d/member/snap/db'] as const;

/** One segment of member a. */
export class Log {
  readonly #encoder = new WalEncoder(0);
  readonly #chunks: Buffer[] = [];

  constructor() {
    this.#write(WalRecordType.CRC, [EMPTY]);
    this.#write(WalRecordType.METADATA, [Metadata.encode(OWN)]);
    this.snapshot(0, 0);
  }

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  entry(index: number, term: number, data: Buffer = EMPTY): this {
    return this.entries([new Entry(EntryType.NORMAL, term, index, data)]);
  }

  entries(entries: readonly Entry[]): this {
    return this.#write(
      WalRecordType.ENTRY,
      entries.map((entry) => entryWire(entry)),
    );
  }

  snapshot(index: number, term: number, confState?: ConfState): this {
    return this.#write(WalRecordType.SNAPSHOT, [WalSnapshot.encode({ index, term, confState } as WalSnapshot)]);
  }

  state(hardState: HardState): this {
    this.#encoder.begin(WalEncoder.stateRoom);
    this.#encoder.hardState(hardState);
    return this.#finish();
  }

  commit(commit: number): this {
    return this.state({ term: 2, vote: idOf('b'), commit });
  }

  #write(type: number, records: readonly Buffer[]): this {
    this.#encoder.begin(records.reduce((sum, data) => sum + WalEncoder.room(data.length), 0));
    for (const data of records) this.#encoder.record(type, data);
    return this.#finish();
  }

  #finish(): this {
    this.#chunks.push(Buffer.concat(this.#encoder.finish()));
    return this;
  }
}

/** A log of term 2 that adds the members a, b and c, and goes on with these entries. */
export function logWith(...payloads: Payload[]): Log {
  return new Log().entries(entriesOf([add('a'), add('b'), add('c'), ...payloads]));
}

export const memberRows = (members: readonly MemberRecord[]): Row[] => members.map((one) => [hex(one.id), one.json()]);

/** The database of an etcd 3.5, which names no schema. */
export function etcd35At(index: number): Buckets {
  return { meta: [['consistent_index', uint64(index)]], key: [putAt(2)] };
}

export function etcd36At(index: number): Buckets {
  return {
    meta: [
      ['consistent_index', uint64(index)],
      ['storageVersion', '3.6.0'],
    ],
    key: [putAt(2)],
    members: memberRows([...'abc'].map((name) => recordOf(name))),
  };
}

/** By default the log has 7 entries, of which 6 are committed and 5 applied. */
export function etcdHost(
  buckets = etcd36At(5),
  log = logWith(normal(), normal(), normal(), normal()).commit(6),
  walDir: string = LOG_DIR,
): Host {
  const host = new Host();
  host.write(DB, databaseOf(buckets));
  host.write(`${walDir}/${FIRST_SEGMENT}`, log.bytes);
  return host;
}

export const v2 = (request: Partial<V2Request>): Payload => normal(V2Request.encode(request));

export const snapPath = (index: number): string => `${SNAP_DIR}/${hex16(2)}-${hex16(index)}.snap`;

/** The content of a *.snap file with this v2 store. */
export function snapFile(store: string, confState?: ConfState): Buffer {
  const data = RaftSnapshot.encode({
    data: Buffer.from(store),
    ...(confState && { metadata: { confState } }),
  } as RaftSnapshot);
  return SnapFile.encode({ crc: crc32c(data), data });
}
