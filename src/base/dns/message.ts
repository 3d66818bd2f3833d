/**
 * The few DNS messages of a look-up (RFC 1035 section 4). The package dns-packet would add 30 ms to the start of every program
 * with a client, and loaded on demand it could not be bundled into one file.
 */
import { addressText } from '../util/net/addresses.js';

const TYPES = { A: 1, PTR: 12, AAAA: 28, SRV: 33 } as const;
export type RecordType = keyof typeof TYPES;

const HEADER_BYTES = 12;
const IS_RESPONSE = 0x8000;
const AUTHORITATIVE = 0x0400;
const TRUNCATED = 0x0200;
const RECURSION_DESIRED = 0x0100;
const RECURSION_AVAILABLE = 0x0080;
const FORMAT_ERROR = 1;
const NAME_ERROR = 3;
const NOT_IMPLEMENTED = 4;
const OPT = 41;
/** The record that allows responses of 1,232 bytes over UDP in place of 512 (EDNS, RFC 6891). Go offers the same size. */
const EDNS = Buffer.from([0, 0, OPT, 1232 >> 8, 1232 & 0xff, 0, 0, 0, 0, 0, 0]);
const INTERNET = 1;
/** Labels and pointers in one name; a pointer can lead in a circle. */
const STEPS_MAX = 256;

/** @param name labels of 1 to 63 ASCII characters, without a final dot */
export function encodeQuery(id: number, name: string, type: RecordType): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt16BE(id, 0);
  header.writeUInt16BE(RECURSION_DESIRED, 2);
  header.writeUInt16BE(1, 4);
  const labels = name.split('.').map((label) => Buffer.from([label.length, ...Buffer.from(label, 'latin1')]));
  return Buffer.concat([header, ...labels, Buffer.from([0, 0, TYPES[type], 0, INTERNET])]);
}

/** Returns a result of `encodeQuery` as it is sent first. */
export function withEdns(query: Buffer): Buffer {
  const longer = Buffer.concat([query, EDNS]);
  longer.writeUInt16BE(1, 10);
  return longer;
}

/**
 * @param query result of `encodeQuery`
 * @returns the addresses, names or SRV records, also those behind an alias; 'foreign' if this is no response to `query`;
 * 'not understood' from a server that may not know EDNS
 * @throws Error for a failure of the server, or a malformed response
 */
export function decodeResponse(bytes: Buffer, query: Buffer): string[] | 'foreign' | 'truncated' | 'not understood' {
  if (bytes.length < HEADER_BYTES || bytes.readUInt16BE(0) !== query.readUInt16BE(0)) return 'foreign';
  const flags = bytes.readUInt16BE(2);
  if ((flags & IS_RESPONSE) === 0) return 'foreign';
  const question = (message: Buffer): string => message.toString('latin1', HEADER_BYTES, query.length).toLowerCase();
  const hasQuestion = bytes.readUInt16BE(4) > 0;
  if (hasQuestion && question(bytes) !== question(query)) return 'foreign';
  // Some servers leave the question out of these responses.
  const code = flags & 0xf;
  if (flags & TRUNCATED) return 'truncated';
  if (code === FORMAT_ERROR || code === NOT_IMPLEMENTED) return 'not understood';
  if (code !== 0 && code !== NAME_ERROR) throw new Error(`DNS error ${code}`);
  if (!hasQuestion) return 'foreign';
  if (code === NAME_ERROR) return [];
  if (bytes.readUInt16BE(6) === 0) {
    if (hasExtendedError(bytes, query.length)) return 'not understood';
    const knows = (flags & (AUTHORITATIVE | RECURSION_AVAILABLE)) !== 0 || bytes.readUInt16BE(10) > 0;
    if (!knows) throw new Error('lame referral: the server neither has the zone nor asks other servers');
  }
  const wanted = query.readUInt16BE(query.length - 4);
  const records: string[] = [];
  for (let left = bytes.readUInt16BE(6), at = query.length; left > 0; left--) {
    // Name, type, class, TTL, length, data.
    const { end } = readName(bytes, at);
    at = end + 10 + bytes.readUInt16BE(end + 8);
    if (bytes.readUInt16BE(end) !== wanted) continue;
    const data = bytes.subarray(end + 10, at);
    if (wanted === TYPES.PTR) records.push(readName(bytes, end + 10).name);
    else if (wanted === TYPES.SRV) {
      const { name } = readName(bytes, end + 16);
      records.push(srvText({ priority: data.readUInt16BE(0), port: data.readUInt16BE(4), name }));
    } else if (data.length === (wanted === TYPES.A ? 4 : 16)) records.push(addressText(data));
    else throw new Error('malformed address in a DNS answer');
  }
  return records;
}

/** Whether a message without answer records has an EDNS record with the upper bits of an error code. */
function hasExtendedError(bytes: Buffer, start: number): boolean {
  for (let left = bytes.readUInt16BE(8) + bytes.readUInt16BE(10), at = start; left > 0 && at < bytes.length; left--) {
    const { end } = readName(bytes, at);
    if (bytes.readUInt16BE(end) === OPT) return bytes.readUInt8(end + 4) !== 0;
    at = end + 10 + bytes.readUInt16BE(end + 8);
  }
  return false;
}

/** Writes an SRV record as `<priority> <host>:<port>`. */
function srvText({ priority, name, port }: { priority: number; name: string; port: number }): string {
  return `${priority} ${name}:${port}`;
}

function readName(bytes: Buffer, start: number): { name: string; end: number } {
  const labels: string[] = [];
  let end = 0;
  for (let step = 0, at = start; step < STEPS_MAX; step++) {
    const length = bytes.readUInt8(at);
    if (length === 0) return { name: labels.join('.'), end: end || at + 1 };
    if (length >= 0xc0) {
      end ||= at + 2;
      at = bytes.readUInt16BE(at) & 0x3fff;
    } else {
      labels.push(bytes.toString('latin1', at + 1, at + 1 + length));
      at += 1 + length;
    }
  }
  throw new Error('malformed name in a DNS answer');
}
