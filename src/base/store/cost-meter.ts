/** Things that a member does for a client. `keelctl top` gives each a cost (src/store/rpc/interceptors/top/costs.ts). */
export type CostKind =
  | 'connection'
  | 'hash-round'
  | 'index-walk'
  | 'index-step'
  | 'key-counted'
  | 'key-read'
  | 'key-sorted'
  | 'row-fetched'
  | 'disk-read'
  | 'row-loaded'
  | 'byte-loaded'
  | 'entry-logged'
  | 'byte-logged'
  | 'key-applied'
  | 'key-changed'
  | 'compaction'
  | 'key-compacted'
  | 'row-compacted'
  | 'byte-compacted'
  | 'replay-read'
  | 'event-replayed'
  | 'event-sent';

/** Adds up the costs of one call as they arise, so that a call counts even if it never gets a response. */
export interface CostMeter {
  add(kind: CostKind, amount: number): void;
}
