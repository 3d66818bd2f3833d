import { assert } from '../../../base/util/assert.js';
import type { Env, IoCallback } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { ObjectStore } from '../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask, wait } from '../../../base/util/time/task.js';
import type { MemberConfig } from '../config.js';
import type { History } from './history.js';
import { newHistory, readHistory, readState, supersedes, writeHistory, writeState } from './history.js';
import { Ages } from './plan/ages.js';
import { isInUse } from './write/heartbeat.js';
import { ReadAccess } from './write/read-access.js';
import type { BackupWriter } from './write/writer.js';

/**
 * What a member knows of its cluster's right to a history.
 *
 *   none ──▶ doubted ──▶ owned ──▶ doubted or owned, with another history
 *     └───────────────────▲
 *
 * - `none`: the member knows no history.
 * - `doubted`: the member knows a history, but its cluster may be a copy of the cluster that writes there. It may only list files.
 * - `owned`: the member may write and delete files.
 */
export type Claim =
  | { readonly state: 'none' }
  | ({ readonly state: 'doubted' } & KnownHistory)
  | ({ readonly state: 'owned'; readonly writer: BackupWriter } & KnownHistory);

/** A history, with the knowledge of its files that members exchange and keep across restarts. */
export interface KnownHistory {
  readonly history: History;
  readonly ages: Ages;
  readonly readAccess: ReadAccess;
}

export interface OwnershipParts {
  readonly env: Env;
  readonly log: Logger;
  readonly config: MemberConfig;
  readonly clusterId: bigint;
  readonly store: ObjectStore;
  readonly heartbeatMs: number;
  /** Exchanges the status with all peers. Each response may lead to a call of `heard`. */
  readonly askAll: (done: () => void) => void;
  readonly makeWriter: (known: KnownHistory, options: { isNew: boolean }) => BackupWriter;
  /** Called when an attempt to settle the claim has ended. */
  readonly onDone: (err: Error | null) => void;
}

const RETRY_MS = 1000;
/** Longest interval between saves. A crash loses up to this much of the snapshots' ages, which delays their deletion by as much. */
const SAVE_EVERY_MS = 600_000;

/** Decides to which history this member's cluster writes (DESIGN.md, "Histories"). */
export class Ownership {
  /** Error of the last attempt to settle the claim. */
  failure: Error | null = null;
  readonly #parts: OwnershipParts;
  #claim: Claim = { state: 'none' };
  /** Cancels the running attempt to settle the claim; null if no attempt is running. */
  #cancel: (() => void) | null = null;
  #retryAt = 0;
  #savedAt = 0;
  /** Whether the data directory already records a snapshot, and a successful read. */
  #saved = { hasSnapshot: false, hasRead: false };

  constructor(parts: OwnershipParts) {
    this.#parts = parts;
    const { env, config, log } = parts;
    const history = readHistory(env.disk, config.dataDir);
    if (history === null) return;
    const { origin, url = config.backupUrl, ages, readAgeMs } = readState(env.disk, config.dataDir, history);
    if (origin === 'copy') {
      log.warn('the data directory is a copy; unless a peer owns its history in the backup, a new history begins', {
        history: history.name,
      });
      return;
    }
    const claim = this.#doubt(history);
    if (url === config.backupUrl) {
      claim.ages.note(ages);
      claim.readAccess.note(readAgeMs);
    }
    if (origin === 'same') this.#own({ isNew: false });
  }

  get claim(): Claim {
    return this.#claim;
  }

  get writer(): BackupWriter | null {
    return this.#claim.state === 'owned' ? this.#claim.writer : null;
  }

  /** @param isPrimary only a primary settles a claim: a member that is cut off would mistake its own cluster for a copy */
  tick(now: number, isPrimary: boolean): void {
    if (this.#claim.state === 'owned') {
      if (this.#isSaveDue(now, this.#claim)) this.save();
    } else if (!isPrimary) this.stopSettling();
    else if (this.#cancel === null && now >= this.#retryAt) {
      this.#cancel = runTask(this.#mayKeep(), (err, mayKeep) => this.#settled(err, mayKeep === true));
    }
  }

  /**
   * The first snapshot and the first successful read are saved at once. After a crash, the member needs them to detect a vanished
   * history, and to recognize a denied read as temporary.
   */
  #isSaveDue(now: number, { ages, readAccess }: KnownHistory): boolean {
    if (!this.#saved.hasSnapshot && ages.appliedBefore(0) >= 0) return true;
    if (!this.#saved.hasRead && readAccess.readAgeMs !== null) return true;
    return now - this.#savedAt >= Math.min(SAVE_EVERY_MS, this.#parts.config.backupRetentionMs / 4);
  }

  /**
   * Finds out whether the cluster may keep writing to the history that this member knows. A peer's response may cancel this task
   * at any step.
   */
  *#mayKeep(): Task<boolean> {
    const { env, log, store, heartbeatMs, askAll } = this.#parts;
    const claim = this.#claim;
    yield* wait((done) => askAll(() => done(null)));
    if (claim.state === 'none') return false;
    const { name } = claim.history;
    if (this.failure === null)
      log.info('checking that no other cluster writes to the history in the backup', { history: name });
    if (!(yield* isInUse(env, store, name, heartbeatMs))) return true;
    yield* wait((done) => askAll(() => done(null)));
    log.warn('another cluster writes to the history in the backup, so this one is a copy; a new history begins', {
      history: name,
    });
    return false;
  }

  #settled(err: Error | null, mayKeep: boolean): void {
    this.#cancel = null;
    this.failure = err;
    if (err !== null) this.#retryAt = this.#parts.env.clock.now() + RETRY_MS;
    else if (mayKeep) this.#own({ isNew: false });
    else this.beginHistory();
    this.#parts.onDone(err);
  }

  stopSettling(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  leave(): void {
    this.stopSettling();
    this.writer?.close();
    this.#claim = { state: 'none' };
  }

  /** Begins a new history, and leaves the current history if the member has any. */
  beginHistory(): void {
    const { env, clusterId, askAll } = this.#parts;
    const epoch = this.#claim.state === 'none' ? 1 : this.#claim.history.epoch + 1;
    this.#change(newHistory(env, clusterId, epoch));
    this.#own({ isNew: true });
    askAll(() => {});
  }

  /** Adopts a peer's history if it supersedes ours. If the peer owns the history that we doubt, we own it too. */
  heard(history: History, isOwned: boolean): void {
    if (supersedes(history, this.#claim.state === 'none' ? null : this.#claim.history)) this.#change(history);
    if (isOwned && this.#claim.state === 'doubted' && this.#claim.history.name === history.name)
      this.#own({ isNew: false });
  }

  #change(history: History): void {
    const { env, config } = this.#parts;
    this.#doubt(history);
    this.#write((done) => writeHistory(env.disk, config.dataDir, history, done));
  }

  #doubt(history: History): Claim & { state: 'doubted' } {
    const { env, config } = this.#parts;
    this.stopSettling();
    this.writer?.close();
    const ages = new Ages(env.clock, config.backupRetentionMs);
    this.#claim = { state: 'doubted', history, ages, readAccess: new ReadAccess(env.clock) };
    return this.#claim;
  }

  #own(options: { isNew: boolean }): void {
    const { log, config, makeWriter } = this.#parts;
    assert(this.#claim.state === 'doubted', () => `backup: a history is taken in the state ${this.#claim.state}`);
    const { history, ages, readAccess } = this.#claim;
    const known = { history, ages, readAccess };
    this.stopSettling();
    this.failure = null;
    this.#claim = { state: 'owned', ...known, writer: makeWriter(known, options) };
    log.info('backing up', { 'backup-url': config.backupUrl, history: history.name });
    this.save();
  }

  /** Records in the data directory that this directory owns the history, and what the member knows of the files. */
  save(): void {
    const { env, config } = this.#parts;
    const claim = this.#claim;
    if (claim.state !== 'owned') return;
    this.#savedAt = env.clock.now();
    const knowledge = { url: config.backupUrl, ages: claim.ages.list(), readAgeMs: claim.readAccess.readAgeMs };
    this.#saved = { hasSnapshot: knowledge.ages.length > 0, hasRead: knowledge.readAgeMs !== null };
    this.#write((done) => writeState(env.disk, config.dataDir, claim.history, knowledge, done));
  }

  #write(write: (done: IoCallback) => void): void {
    runTask(wait(write), (err) => {
      if (err !== null)
        this.#parts.log.warn('cannot note the state of the backup in the data directory', { error: err.message });
    });
  }
}
