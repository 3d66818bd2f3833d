/** The facts that a start knows, and the actions that it can take. `decide.ts` turns the facts into an action. */
import type { Metadata } from '../../../base/wire/index.js';
import type { MembersResponse } from '../../peer/index.js';
import type { MemberConfig } from '../config.js';
import type { Damage, DamagedPart } from '../data-dir/damage.js';
import type { Files, Remains } from '../data-dir/inspect.js';
import type { MemberList } from '../reconcile/members-file.js';
import type { MemberRecord } from '../state/member-record.js';

export type Flags = Readonly<MemberConfig>;

export interface Facts {
  readonly files: Files;
  /** Null without --members-file. */
  readonly list: MemberList | null;
  readonly isLocked: boolean;
  /** Null until the store is open. */
  readonly store: StoreFacts | null;
  /** Null until the log is open. */
  readonly log: LogFacts | null;
  /** Damage that a note records or the last action has found. A log that is missing although its mark exists is damage too. */
  readonly damage: (Damage & Remains) | null;
  /** Parts that this start has already set aside. */
  readonly repaired: readonly DamagedPart[];
  /** Whether this start has built the store for --restore-from in the download folder. */
  readonly hasDownload: boolean;
  /** Null until the peers are asked. */
  readonly discovery: DiscoveryState | null;
}

export type KnownMember = Pick<MemberRecord, 'id' | 'name' | 'peerUrls' | 'clientUrls'>;

export interface StoreFacts {
  readonly owner: Metadata | null;
  readonly applied: number;
  readonly version: string | null;
  readonly members: readonly KnownMember[];
  /** Whether the store's configuration has other voters; null if it has no voters yet. */
  readonly hasPeers: boolean | null;
}

export interface LogFacts {
  readonly owner: Metadata;
  /** The name that the owner has published since the store's last flush, if it has done so. */
  readonly name?: string | undefined;
  /** Nothing was ever written to the log or the store. */
  readonly isBlank: boolean;
  /** The log or the store has an entry of an elected leader. */
  readonly hasServed: boolean;
  /** This member is the only member in the configuration at the end of the log. */
  readonly isAlone: boolean;
  /** The voters at the end of the log. */
  readonly voters: readonly bigint[];
  /** The store has diverged, and the log has every entry, so the store can be rebuilt without dropping the log. */
  readonly canRebuild: boolean;
}

export interface DiscoveryState {
  readonly peers: readonly Peer[];
  /** The ID of this volume, if the member has --auto-rejoin and may take part in a founding. */
  readonly volume: string | null;
  /** The member has listened long enough that an existing cluster which lists it would have dialed it. */
  readonly hasListened: boolean;
  /** IDs of all clusters that have dialed or answered this process. An ID stays even if the member that reported it disappears. */
  readonly clusters: readonly string[];
  /** Member IDs that this process never takes, because they have run before or the leader may be removing them. */
  readonly givenUp: readonly string[];
  /** The member IDs that a leader may give this process at a rejoin. They derive from its nonce, so no other process gets them. */
  readonly newIds: readonly string[];
  readonly backup: BackupFacts;
}

/** What the last listing of --backup-url has shown. */
export type BackupFacts =
  /** `clear`: keys were written only in histories that --backup-ignore-history names, or this member never founds an empty cluster. */
  | { readonly state: 'clear' | 'pending' }
  | { readonly state: 'failed'; readonly error: string }
  /** `histories` are all histories in which a key was written. */
  | { readonly state: 'written'; readonly histories: readonly string[] };

export type ReportedMember = MembersResponse['members'][number];

export interface Peer {
  readonly urls: readonly string[];
  /** The peer has neither answered nor failed yet. */
  readonly isPending: boolean;
  /** The peer's response to the last request, or null if that request failed. */
  readonly response: MembersResponse | null;
  /** The member in that response that has this member's peer URLs. */
  readonly own: ReportedMember | undefined;
  /** Why `response` is null, or why `own` is undefined. */
  readonly error: string;
}

export type RespondingPeer = Peer & { readonly response: MembersResponse };

export type Action =
  /** Leaves damage as it is, because no repair is possible. */
  | { readonly kind: 'give-up'; readonly damage: Damage; readonly why: string }
  /** Goes on with a log that ends before its last sync. */
  | { readonly kind: 'accept-copy'; readonly forces: boolean }
  | { readonly kind: 'import' | 'lock' | 'open-store' | 'open-log' | 'replace-log' | 'force' }
  /** Treats a store that has diverged as damaged. */
  | { readonly kind: 'rebuild'; readonly reason: string }
  | { readonly kind: 'set-aside'; readonly damage: Damage; readonly parts: readonly DamagedPart[] }
  /** Asks the peers, or waits for their next response. With `leader`, asks that peer for a new member ID. */
  | { readonly kind: 'ask'; readonly reason?: string; readonly leader?: Peer }
  /** Waits until --members-file is read again. */
  | { readonly kind: 'await-list'; readonly reason: string }
  | { readonly kind: 'set-removed-aside' }
  /** Writes the first log. `founders` are the volumes that give the cluster its ID. If there are none, the ID is the same as in etcd. */
  | { readonly kind: 'found'; readonly founders: readonly string[]; readonly term: number }
  /** Reads the backup of --restore-from, while the survey of the peers continues. */
  | { readonly kind: 'download' }
  /** Founds the cluster with the downloaded state. */
  | { readonly kind: 'restore'; readonly founders: readonly string[] }
  /**
   * Creates an empty log, which the leader fills.
   * `isFounder`: an empty cluster was founded with this volume, under an earlier version of --members-file.
   * `founders`: the cluster was restored on these volumes, which include this member's.
   */
  | {
      readonly kind: 'join';
      readonly owner: Metadata;
      readonly isFounder?: true;
      readonly founders?: readonly string[];
    }
  | { readonly kind: 'serve'; readonly ignoresForce?: string };

/** A string is a refusal to start. It says what was found, and which command helps. */
export type Decision = Action | string;
