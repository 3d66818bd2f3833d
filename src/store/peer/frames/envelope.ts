import { Packr } from 'msgpackr';
import { decodeEntry, entryWire } from '../../../base/wire/index.js';
import { Message, MessageKind, NO_ENTRIES } from '../../raft/index.js';
import { isPlainMsgpack } from './plain-msgpack.js';

/** msgpackr's record extension is off, because both sides would have to keep its definitions between frames. */
export const packr = new Packr({ useRecords: false, int64AsType: 'number', largeBigIntToString: true });

/** @throws RangeError for invalid MessagePack */
export function unpack(bytes: Buffer): unknown {
  if (!isPlainMsgpack(bytes)) throw new RangeError('invalid MessagePack');
  try {
    return packr.unpack(bytes);
  } catch (cause) {
    throw new RangeError('invalid MessagePack', { cause });
  }
}

/** @throws RangeError */
export function decodeRequest(payload: Buffer): [id: number, kind: string, body: unknown] {
  const request = unpack(payload);
  if (!Array.isArray(request) || !isCount(request[0]) || typeof request[1] !== 'string') {
    throw new RangeError('not a request');
  }
  return [request[0], request[1], request[2]];
}

/** @throws RangeError */
export function decodeReply(payload: Buffer): [id: number, { code: string; message: string } | null, body: unknown] {
  const reply = unpack(payload);
  if (!Array.isArray(reply) || !isCount(reply[0])) throw new RangeError('not a reply');
  const [id, error, body] = reply;
  if (error === null) return [id, null, body];
  if (typeof error?.code !== 'string' || typeof error.message !== 'string') throw new RangeError('not an error');
  return [id, error, body];
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isRow(row: unknown): row is Row {
  if (!Array.isArray(row) || !Array.isArray(row[8])) return false;
  for (let i = 0; i < 8; i++) if (!isCount(row[i])) return false;
  return row[8].every(isCount);
}

type Row = [
  kind: number,
  term: number,
  logTerm: number,
  index: number,
  commit: number,
  reject: number,
  byKind: number,
  context: number,
  entryBytes: number[],
];

/** Names the message field that is sent in a row's `byKind` slot. No message uses more than one of the three fields. */
function fieldByKind({ kind, reject }: Message): 'commitTerm' | 'rejectHint' | 'session' {
  if (kind === MessageKind.Vote || kind === MessageKind.PreVote) return 'commitTerm';
  return kind === MessageKind.AppResp && reject ? 'rejectHint' : 'session';
}

/**
 * Encodes raft messages to one peer as the payload of a frame: u32 length of the msgpack envelope, the envelope, then the
 * bytes of all entries. The entries' buffers are the log's, shared by all peers.
 */
export function encodeMessages(messages: readonly Message[]): { chunks: Buffer[]; bytes: number } {
  const rows: Row[] = [];
  const chunks: Buffer[] = [EMPTY, EMPTY];
  let bytes = 4;
  for (const m of messages) {
    const lengths: number[] = [];
    for (const entry of m.entries) {
      const wire = entryWire(entry);
      lengths.push(wire.length);
      chunks.push(wire);
      bytes += wire.length;
    }
    rows.push([m.kind, m.term, m.logTerm, m.index, m.commit, m.reject ? 1 : 0, m[fieldByKind(m)], m.context, lengths]);
  }
  const envelope = Buffer.from(packr.pack(rows));
  const head = Buffer.allocUnsafe(4);
  head.writeUInt32LE(envelope.length, 0);
  chunks[0] = head;
  chunks[1] = envelope;
  return { chunks, bytes: bytes + envelope.length };
}

/** @throws WireError or RangeError for an invalid payload */
export function decodeMessages(payload: Buffer, from: bigint, to: bigint): Message[] {
  const envelopeEnd = 4 + payload.readUInt32LE(0);
  if (envelopeEnd > payload.length) throw new RangeError('envelope is longer than its frame');
  const rows = unpack(payload.subarray(4, envelopeEnd));
  if (!Array.isArray(rows) || !rows.every(isRow)) throw new RangeError('not a list of messages');
  let at = envelopeEnd;
  return rows.map((row) => {
    const m = new Message(row[0] as MessageKind, to, from, row[1]);
    m.logTerm = row[2];
    m.index = row[3];
    m.commit = row[4];
    m.reject = row[5] === 1;
    m[fieldByKind(m)] = row[6];
    m.context = row[7];
    const lengths = row[8];
    m.entries =
      lengths.length === 0
        ? NO_ENTRIES
        : lengths.map((length) => {
            if (at + length > payload.length) throw new RangeError('entries are longer than their frame');
            const entry = decodeEntry(payload.subarray(at, at + length));
            at += length;
            return entry;
          });
    return m;
  });
}

export function encodeForward(proposals: readonly Buffer[]): { chunks: Buffer[]; bytes: number } {
  const head = Buffer.allocUnsafe(4 + 4 * proposals.length);
  head.writeUInt32LE(proposals.length, 0);
  let bytes = head.length;
  for (let i = 0; i < proposals.length; i++) {
    const { length } = proposals[i] as Buffer;
    head.writeUInt32LE(length, 4 + 4 * i);
    bytes += length;
  }
  return { chunks: [head, ...proposals], bytes };
}

export function decodeForward(payload: Buffer): Buffer[] {
  const count = payload.readUInt32LE(0);
  let at = 4 + 4 * count;
  if (at > payload.length) throw new RangeError('proposals are longer than their frame');
  const proposals: Buffer[] = [];
  for (let i = 0; i < count; i++) {
    const length = payload.readUInt32LE(4 + 4 * i);
    if (at + length > payload.length) throw new RangeError('proposals are longer than their frame');
    proposals.push(payload.subarray(at, at + length));
    at += length;
  }
  return proposals;
}

export function encodeForwardInTerm(proposals: readonly Buffer[], term: number): Buffer[] {
  const head = Buffer.allocUnsafe(TERM_BYTES);
  head.writeDoubleLE(term);
  return [head, ...encodeForward(proposals).chunks];
}

/** @throws RangeError */
export function decodeForwardInTerm(payload: Buffer): [proposals: Buffer[], term: number] {
  const term = payload.readDoubleLE(0);
  if (!isCount(term) || term === 0) throw new RangeError('not a term');
  return [decodeForward(payload.subarray(TERM_BYTES)), term];
}

const TERM_BYTES = 8;
const EMPTY = Buffer.alloc(0);
