/** The DNS messages of a look-up (RFC 1035 section 4). Load this file on demand: dns-packet would delay the start of every program. */
import type { Answer, StringAnswer } from 'dns-packet';
import {
  AUTHORITATIVE_ANSWER,
  decode,
  encode,
  RECURSION_AVAILABLE,
  RECURSION_DESIRED,
  TRUNCATED_RESPONSE,
} from 'dns-packet';

export interface Query {
  readonly id: number;
  /** Labels of 1 to 63 ASCII characters, without a final dot. */
  readonly name: string;
  readonly type: 'A' | 'AAAA' | 'PTR' | 'SRV';
}

const HEADER_BYTES = 12;
const FORMAT_ERROR = 1;
const NAME_ERROR = 3;
const NOT_IMPLEMENTED = 4;
/** The record that allows responses of 1,232 bytes over UDP in place of 512 (EDNS, RFC 6891). Go offers the same size. */
const EDNS = { type: 'OPT', name: '.', udpPayloadSize: 1232 } as Answer;

export function encodeQuery({ id, name, type }: Query, offersEdns: boolean): Buffer {
  return encode({ id, flags: RECURSION_DESIRED, questions: [{ name, type }], additionals: offersEdns ? [EDNS] : [] });
}

/**
 * @returns the addresses, names or SRV records, also those behind an alias; 'foreign' if this is no response to `query`;
 * 'not understood' from a server that may not know EDNS
 * @throws Error for a failure of the server, or a malformed response
 */
export function decodeResponse(bytes: Buffer, query: Query): string[] | 'foreign' | 'truncated' | 'not understood' {
  if (bytes.length < HEADER_BYTES || bytes.readUInt16BE(0) !== query.id) return 'foreign';
  // The records of a truncated response or of a failure may be cut off, so they are decoded last.
  const { type, flags = 0, questions: [question] = [] } = decode(Buffer.from(bytes).fill(0, 6, HEADER_BYTES));
  if (type !== 'response') return 'foreign';
  if (question && (question.name.toLowerCase() !== query.name.toLowerCase() || question.type !== query.type))
    return 'foreign';
  // Some servers leave the question out of these responses.
  const code = flags & 0xf;
  if (flags & TRUNCATED_RESPONSE) return 'truncated';
  if (code === FORMAT_ERROR || code === NOT_IMPLEMENTED) return 'not understood';
  if (code !== 0 && code !== NAME_ERROR) throw new Error(`DNS error ${code}`);
  if (question === undefined) return 'foreign';
  if (code === NAME_ERROR) return [];
  const { answers = [], additionals = [] } = decode(bytes);
  if (decode.bytes > bytes.length) throw new Error('a DNS answer is cut off');
  if (answers.length === 0) {
    if (additionals.some((record) => record.type === 'OPT' && record.extendedRcode !== 0)) return 'not understood';
    const knows = (flags & (AUTHORITATIVE_ANSWER | RECURSION_AVAILABLE)) !== 0 || additionals.length > 0;
    if (!knows) throw new Error('lame referral: the server neither has the zone nor asks other servers');
  }
  return answers.filter((record) => record.type === query.type).map(textOf);
}

/** Writes an SRV record as `<priority> <host>:<port>`. */
function textOf(record: Answer): string {
  if (record.type === 'SRV') return `${record.data.priority} ${record.data.target}:${record.data.port}`;
  return (record as StringAnswer).data;
}
