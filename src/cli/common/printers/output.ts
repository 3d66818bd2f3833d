import type * as wire from '../../../base/wire/index.js';
import type { Json } from './json.js';

/**
 * Description of a command's output, for all formats at once. A format that has nothing to print from is refused as
 * unsupported, as etcdctl does.
 */
export interface Output<T> {
  /** Message that `json` and `protobuf` print. Its header begins the output of `fields`. */
  readonly codec?: wire.Codec<T>;
  /** Text of `simple`; default: the rows, with commas between the cells. @param hex --hex */
  readonly simple?: (reply: T, hex: boolean) => string | Buffer;
  /** Text that `simple` writes to stderr. */
  readonly errors?: (reply: T) => string;
  /** Lines of `fields`. */
  readonly fields?: (reply: T) => readonly FieldLine[];
  /** Rows of `table`. */
  readonly rows?: (reply: T) => Rows;
  /** Output of `json`, if it is not the message. */
  readonly json?: (reply: T) => Json;
  /** With --hex, `json` prints the message's ids as hexadecimal text. */
  readonly hexIds?: boolean;
  /** Whether `protobuf` prints only the header, as for structs of etcd's client that embed one. */
  readonly headerOnly?: boolean;
}

/** `"Name" : value`, or a whole line. */
export type FieldLine = readonly [name: string, value: FieldValue] | string;
/** A function returns the text of an id, which depends on --hex. */
export type FieldValue = string | number | bigint | boolean | ((hex: boolean) => string);

export interface Rows {
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** For replies that are only a header. */
export const NO_FIELDS = (): readonly FieldLine[] => [];

/** Id of a member or cluster, as a field. */
export function memberId(id: bigint): FieldValue {
  return (hex) => id.toString(hex ? 16 : 10);
}

/** Id of a lease, as a field. */
export function leaseId(id: bigint): FieldValue {
  return (hex) => (hex ? id16(id) : id.toString());
}

/** Formats an id as Go's %016x. */
export function id16(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, '0')}` : id.toString(16).padStart(16, '0');
}

export function headerFields(header: wire.ResponseHeader | null): FieldLine[] {
  const revision = header?.revision ?? 0;
  return [
    ['ClusterID', memberId(header?.clusterId ?? 0n)],
    ['MemberID', memberId(header?.memberId ?? 0n)],
    // Responses about the cluster have no revision.
    ...(revision > 0 ? [['Revision', revision] as const] : []),
    ['RaftTerm', header?.raftTerm ?? 0],
  ];
}
