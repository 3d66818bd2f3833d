/** Messages of the JSON gateway. 64-bit integers are strings, bytes are base64, and zero values are left out. */

export interface Header {
  readonly member_id?: string;
  readonly revision?: string;
  readonly raft_term?: string;
}

export interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
  readonly version?: string;
  readonly lease?: string;
}

export interface RangeAnswer {
  readonly header: Header;
  readonly kvs?: readonly KeyValue[];
  readonly more?: boolean;
  readonly count?: string;
}

export interface TxnAnswer {
  readonly header: Header;
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: RangeAnswer }[];
}

export interface StatusAnswer {
  readonly header: Header;
  readonly version?: string;
  readonly leader?: string;
  readonly raftIndex?: string;
  readonly raftTerm?: string;
  readonly raftAppliedIndex?: string;
  readonly dbSizeInUse?: string;
  readonly dbSizeQuota?: string;
  readonly errors?: readonly string[];
  readonly isLearner?: boolean;
}

export interface Member {
  readonly ID: string;
  readonly name?: string;
  readonly clientURLs?: readonly string[];
  readonly isLearner?: boolean;
}

export interface MembersResponse {
  readonly header: Header;
  readonly members?: readonly Member[];
}

export interface Event {
  /** Absent for a put. */
  readonly type?: 'DELETE';
  readonly kv: KeyValue;
}

export interface WatchAnswer {
  readonly header: Header;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
  readonly compact_revision?: string;
  readonly events?: readonly Event[];
}

export interface LeaseAnswer {
  readonly header: Header;
  /** -1 if the lease does not exist. */
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
}

export type TopFigure = 'load' | 'calls' | 'bytes_in' | 'bytes_out' | 'keys_read' | 'errors' | 'watches' | 'backlog';
export type TopTable = 'clients' | 'connections' | 'users' | 'calls' | 'prefixes';

export interface TopRow extends Readonly<Partial<Record<TopFigure, string>>> {
  readonly name?: string;
  readonly estimated?: boolean;
}

export interface ClientLimit {
  readonly client: string;
  readonly calls_per_second?: string;
  /** Absent for a standing limit. */
  readonly seconds_left?: string;
  readonly refused?: string;
}

export interface TopMember {
  readonly ID: string;
  readonly name?: string;
  readonly error?: string;
  readonly limits?: readonly ClientLimit[];
}

export interface TopAnswer extends Readonly<Record<TopTable, { readonly rows?: readonly TopRow[] }>> {
  readonly seconds?: string;
  readonly members: readonly TopMember[];
  readonly total: TopRow;
  readonly full_load?: string;
  readonly calls_per_second: readonly string[];
}
