import * as wire from '../../base/wire/index.js';
import type { Caller, CallOptions } from '../calls/caller.js';
import { abortable } from '../calls/iterators.js';
import { serverStream } from '../calls/server-stream.js';
import { callOptions, callPart, signalOnly } from '../messages/option-names.js';
import type { Header } from '../messages/results.js';
import { toHeader, withJson } from '../messages/results.js';

const { Maintenance } = wire;

const readHashOptions = callOptions('hashKv', { revision: true }, { rev: 'revision' });
const readSnapshotOptions = signalOnly('snapshot');

/** Kind of an alarm. NOSPACE means that the database has reached its quota, and CORRUPT that the data of members differs. */
export type AlarmName = 'NONE' | 'NOSPACE' | 'CORRUPT';

/** An alarm that was raised for a member. It restricts the whole cluster until it is disarmed. */
export interface Alarm {
  readonly memberId: bigint;
  readonly alarm: AlarmName;
}

/** State of one member: its version, the size of its database in bytes, and its position in the Raft log. */
export interface StatusResult {
  readonly header: Header;
  readonly version: string;
  readonly dbSize: number;
  /** 0n if the member knows none. */
  readonly leader: bigint;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly raftAppliedIndex: number;
  readonly errors: string[];
  readonly dbSizeInUse: number;
  readonly isLearner: boolean;
  /** Since etcd 3.6; empty from older servers. */
  readonly storageVersion: string;
  /** Since etcd 3.6; 0 from older servers. */
  readonly dbSizeQuota: number;
  readonly downgrade: { readonly enabled: boolean; readonly targetVersion: string } | null;
}

/** One piece of a snapshot. The blobs, written one after the other, are the snapshot file. */
export interface SnapshotChunk {
  /** Bytes that follow this chunk. */
  readonly remainingBytes: number;
  readonly blob: Buffer;
  /** Version of the server; empty before etcd 3.6. */
  readonly version: string;
}

/** Maintenance of members. An `endpoint` parameter selects the member. */
export class MaintenanceService {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Returns the state of one member. */
  async status(endpoint?: string | URL, options: CallOptions = {}): Promise<StatusResult> {
    const r = await this.#caller.ask(Maintenance.Status, {}, 'read', options, endpoint);
    const { downgradeInfo, header, ...rest } = r;
    return withJson({ header: toHeader(header), ...rest, downgrade: downgradeInfo });
  }

  /** Hash of all keys and their history up to a revision (0: now). Equal on all healthy members. */
  async hashKv(
    endpoint?: string | URL,
    options: CallOptions & { readonly revision?: number | undefined } = {},
  ): Promise<{ header: Header; hash: number; compactRevision: number; hashRevision: number }> {
    options = readHashOptions(options);
    const request = { revision: options.revision ?? 0 };
    const r = await this.#caller.ask(Maintenance.HashKV, request, 'read', callPart(options), endpoint);
    return { ...r, header: toHeader(r.header) };
  }

  /** Lists the alarms that are raised in the cluster. */
  async alarms(options: CallOptions = {}): Promise<{ header: Header; alarms: Alarm[] }> {
    return this.#alarm({ action: wire.AlarmAction.GET, memberId: 0n, alarm: wire.AlarmType.NONE }, 'read', options);
  }

  /** Disarms one alarm. @returns the disarmed alarms */
  async disarm(alarm: Alarm, options: CallOptions = {}): Promise<{ header: Header; alarms: Alarm[] }> {
    const request = {
      action: wire.AlarmAction.DEACTIVATE,
      memberId: alarm.memberId,
      alarm: wire.AlarmType[alarm.alarm],
    };
    return this.#alarm(request, 'write', options);
  }

  async #alarm(
    request: wire.AlarmRequest,
    repeat: 'read' | 'write',
    options: CallOptions,
  ): Promise<{ header: Header; alarms: Alarm[] }> {
    const r = await this.#caller.ask(Maintenance.Alarm, request, repeat, options);
    return {
      header: toHeader(r.header),
      alarms: r.alarms.map((a) => withJson({ memberId: a.memberId, alarm: ALARM_NAMES[a.alarm] ?? 'NONE' })),
    };
  }

  /** Rewrites one member's database, to free the space of compacted revisions. A large database needs a longer `timeoutMs`. */
  async defragment(endpoint?: string | URL, options: CallOptions = {}): Promise<{ header: Header }> {
    const r = await this.#caller.ask(Maintenance.Defragment, {}, 'write', options, endpoint);
    return { header: toHeader(r.header) };
  }

  /** Transfers leadership to a member. @param endpoint of the current leader; others refuse with ERR_NOT_LEADER */
  async moveLeader(targetId: bigint, endpoint?: string | URL, options: CallOptions = {}): Promise<{ header: Header }> {
    const r = await this.#caller.ask(Maintenance.MoveLeader, { targetId }, 'write', options, endpoint);
    return { header: toHeader(r.header) };
  }

  /** Checks, starts or cancels a downgrade of the cluster to an older version of etcd, such as `3.6`. */
  async downgrade(
    action: 'validate' | 'enable' | 'cancel',
    version: string,
    options: CallOptions = {},
  ): Promise<{ header: Header; version: string }> {
    const request = { action: DOWNGRADE_ACTIONS[action], version };
    const r = await this.#caller.ask(Maintenance.Downgrade, request, 'write', options);
    return { header: toHeader(r.header), version: r.version };
  }

  /**
   * Yields the database of a member as a file in etcd's format; the last 32 bytes are its SHA-256.
   * Throws if the connection is lost: a snapshot cannot be resumed.
   */
  snapshot(
    endpoint?: string | URL,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<SnapshotChunk> {
    return abortable(
      'finite',
      () => readSnapshotOptions(options),
      (signal) => this.#chunks(endpoint, signal),
    );
  }

  async *#chunks(endpoint: string | URL | undefined, signal: AbortSignal): AsyncGenerator<SnapshotChunk> {
    const { path, request, response } = Maintenance.Snapshot;
    const settings = { endpoint, signal, timeoutMs: 0 };
    for await (const reply of serverStream(this.#caller, path, request.encode({}), settings))
      yield response.decode(reply);
  }
}

const ALARM_NAMES: readonly AlarmName[] = ['NONE', 'NOSPACE', 'CORRUPT'];
const DOWNGRADE_ACTIONS = {
  validate: wire.DowngradeAction.VALIDATE,
  enable: wire.DowngradeAction.ENABLE,
  cancel: wire.DowngradeAction.CANCEL,
};
