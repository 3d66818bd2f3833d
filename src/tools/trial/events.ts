/** What a trial prints. With `--write-out json` each event is one line, so these fields are public. */
export type TrialEvent =
  | ({ readonly type: 'plan' } & Plan)
  | { readonly type: 'step'; readonly message: string }
  | ({ readonly type: 'status' } & Status)
  | ({ readonly type: 'comparison' } & Comparison)
  | ({ readonly type: 'report' } & Report);

export interface Plan {
  readonly clusterId: string;
  readonly versions: readonly string[];
  readonly members: number;
  readonly keys: number;
  readonly dbSize: number;
  readonly actions: readonly string[];
  readonly costs: readonly string[];
  readonly warnings: readonly string[];
}

/** A figure is null if it cannot be read. */
export interface Usage {
  /** Resident memory. etcd's includes the pages of its database file that it has mapped. */
  readonly memoryBytes: number | null;
  /** Since the learner has caught up. */
  readonly cpuSeconds: number | null;
  /** The database, without the WAL. */
  readonly diskBytes: number | null;
}

export interface Status {
  /** Since the learner has caught up. */
  readonly seconds: number;
  readonly revision: number;
  /** Entries that etcd has committed, and that the learner has not applied yet. */
  readonly lagEntries: number | null;
  readonly keel: Usage;
  readonly etcd: Usage & { readonly endpoint: string };
}

export type Comparison =
  | { readonly verdict: 'incomparable'; readonly reason: string }
  | {
      readonly verdict: 'equal' | 'different';
      readonly revision: number;
      readonly endpoint: string;
      readonly hashes: { readonly keel: number; readonly etcd: number };
    };

/** The first and the last comparison that had a result. The times are in ISO 8601. */
export interface Coverage {
  readonly fromRevision: number;
  readonly toRevision: number;
  readonly fromTime: string;
  readonly toTime: string;
}

export interface Report {
  /** `equal` needs a learner that has applied every write itself, and a comparison at the end. `unknown` means inconclusive. */
  readonly verdict: 'equal' | 'different' | 'unknown';
  readonly summary: string;
  readonly comparisons: Readonly<Record<Comparison['verdict'], number>>;
  /** null if no comparison had a result. */
  readonly coverage: Coverage | null;
  /** The longest that a hash can have delayed a member's writes. */
  readonly longestHashMs: number;
  readonly status: Status;
  readonly note: string;
  /** The value for --memory-budget, in bytes. */
  readonly memoryBudget: number;
  readonly differences: readonly string[];
  readonly steps: readonly string[];
}
