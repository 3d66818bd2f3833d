import { decodeTimeout } from './grpc/timeout.js';
import type { Field } from './hpack/field.js';
import { Name } from './hpack/field.js';

/** Response to an HTTP/2 request that gRPC does not allow: its status line and trailers. */
export interface Refusal {
  readonly httpStatus: number;
  readonly code: number;
  readonly message: string;
}

/**
 * Header fields of a request, read once and shared by all requests with the same header block. Only `route` and
 * `refusal`, which follow from the fields alone, may be set later.
 */
export class RequestHead {
  method = '';
  scheme = '';
  path = '';
  authority = '';
  /** The regular fields in order, without pseudo-headers. */
  readonly fields: Field[] = [];
  contentType = '';
  /** Text after `application/grpc+`, or empty. */
  contentSubtype = '';
  isGrpc = false;
  /** Value of grpc-encoding, such as `gzip` or `identity`; may be empty. */
  encoding = '';
  /** Timeout in ms; -1: none. */
  timeoutMs = -1;
  /** Bytes; -1: not given. */
  contentLength = -1;
  refusal: Refusal | null = null;
  /** `refusal` is final: later requests with these fields need no check. */
  isChecked = false;
  /** Handler that the server found for the path; undefined: not looked up yet. */
  route: unknown = undefined;

  /** First value of a field. `name` is in lower case. */
  value(name: string): string | undefined {
    for (const field of this.fields) if (field.name === name) return field.value;
    return undefined;
  }
}

/** Bit that marks a pseudo-header or single field as seen. */
const bit = (kind: number): number => 1 << kind;
const PSEUDO_REQUIRED = bit(Name.METHOD) | bit(Name.SCHEME) | bit(Name.PATH);

/**
 * Reads a request (RFC 9113 sections 8.2 and 8.3).
 * @returns null: malformed, which is a stream error PROTOCOL_ERROR
 */
export function readRequest(fields: readonly Field[]): RequestHead | null {
  const head = new RequestHead();
  let seen = 0;
  let host: string | null = null;
  let regular = false;
  for (const field of fields) {
    if (!field.valid) return null;
    const { kind, value } = field;
    if (field.isPseudo) {
      // Each pseudo-header comes once, before all regular fields (section 8.3).
      if (regular || (seen & bit(kind)) !== 0 || kind === Name.FOREIGN_PSEUDO) return null;
      seen |= bit(kind);
      if (kind === Name.METHOD) head.method = value;
      else if (kind === Name.PATH) head.path = value;
      else if (kind === Name.SCHEME) head.scheme = value;
      else head.authority = value;
      continue;
    }
    regular = true;
    head.fields.push(field);
    switch (kind) {
      case Name.OTHER:
        break;
      case Name.HOP_BY_HOP:
        return null;
      case Name.TE:
        if (value !== 'trailers') return null;
        break;
      case Name.HOST:
        if (host !== null) return null;
        host = value;
        break;
      case Name.CONTENT_LENGTH: {
        const length = decimal(value);
        if (length < 0 || (head.contentLength >= 0 && head.contentLength !== length)) return null;
        head.contentLength = length;
        break;
      }
      case Name.CONTENT_TYPE:
        readContentType(head, value);
        break;
      case Name.GRPC_ENCODING:
        head.encoding = value;
        break;
      case Name.GRPC_TIMEOUT:
        readTimeout(head, value);
        break;
    }
  }
  return isComplete(head, seen, host) ? head : null;
}

function isComplete(head: RequestHead, seen: number, host: string | null): boolean {
  if (head.method === 'CONNECT') {
    // CONNECT has an authority, but neither path nor scheme (section 8.5).
    return (seen & (bit(Name.SCHEME) | bit(Name.PATH))) === 0 && head.authority !== '';
  }
  if ((seen & PSEUDO_REQUIRED) !== PSEUDO_REQUIRED || head.method === '' || head.scheme === '') return false;
  if (head.path === '' && (head.scheme === 'http' || head.scheme === 'https')) return false;
  if (host !== null && (seen & bit(Name.AUTHORITY)) !== 0 && host.toLowerCase() !== head.authority.toLowerCase()) {
    return false;
  }
  if (host !== null && head.authority === '') head.authority = host;
  return true;
}

/** Whether all fields after a body are regular, and none belongs to a connection. If not: malformed (section 8.1). */
export function areTrailers(fields: readonly Field[]): boolean {
  for (const field of fields) {
    if (!field.valid || field.isPseudo || field.kind === Name.HOP_BY_HOP) return false;
  }
  return true;
}

function decimal(text: string): number {
  return /^\d{1,15}$/.test(text) ? Number(text) : -1;
}

const GRPC = 'application/grpc';

/** Reads the content type like gRPC for Go: the base type, alone or with a subtype after `+` or `;`. */
function readContentType(head: RequestHead, value: string): void {
  head.contentType = value;
  if (!value.startsWith(GRPC)) return;
  const next = value.charAt(GRPC.length);
  if (next !== '' && next !== '+' && next !== ';') return;
  head.isGrpc = true;
  head.contentSubtype = value.slice(GRPC.length + 1);
}

function readTimeout(head: RequestHead, value: string): void {
  const timeout = decodeTimeout(value);
  if (typeof timeout === 'number') head.timeoutMs = timeout;
  else head.refusal = { httpStatus: 400, code: 13, message: `malformed grpc-timeout: ${timeout}` };
}
