import { randomBytes } from 'node:crypto';
import { chmodSync, existsSync, readdirSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { syncFolderLater } from '../../base/env/disk/open-folder.js';
import { renameDurably } from '../../base/util/files/durable-file.js';
import type { KeyValue } from '../../base/wire/index.js';
import { EMPTY } from '../../base/wire/index.js';
import { Op } from '../../client/index.js';
import type { GuardedWrite } from '../keys/guard.js';
import type { KeyRange } from '../keys/ranges.js';
import { PROGRAM } from '../terminal/about.js';
import { Exit, Fail } from '../terminal/fail.js';
import { SortedStore } from './sources/sorted-store.js';

const WRITES = ['create', 'overwrite', 'delete'] as const;
/** The reasons for leaving a key alone that make the undo fail. */
export const FAILURES = ['conflict', 'oversized', 'terminating', 'orphaned'] as const;
/** The writes, and then the reasons for which a key is left alone. */
export const ACTIONS = [...WRITES, ...FAILURES, 'leased', 'newer', 'skipped', 'unchanged'] as const;
export type Action = (typeof ACTIONS)[number];

const CONTINUE = `${PROGRAM} undo --continue`;
const WAY_OUT = `finish it with "${CONTINUE}", or set its plan aside with "${PROGRAM} undo --abort"`;

export interface Step {
  readonly key: string;
  readonly action: Action;
  /** The guard of a write: the key's mod revision when the plan was made, or 0 if it did not exist. */
  readonly modRevision: number;
  /** Only a Kubernetes object has this: the revision that had created it. */
  readonly createRevision?: number;
  /** Whether the step was written ahead of `Journal.nextKey`. */
  readonly isWritten?: boolean;
}

export type Write = Step & { readonly value: Buffer };

/** What a plan is about. */
export interface Subject {
  /** Such as "take back revision 12". */
  readonly title: string;
  readonly endpoints: readonly string[];
  readonly parts: readonly KeyRange[];
  readonly isPartial: boolean;
  /** Revision at which the guards were read. */
  readonly revision: number;
}

/** How far the writes have come. They go in the order of the keys, after those of Kubernetes objects. */
export interface Journal {
  readonly counts: Record<Action, number>;
  /** The steps before this key are settled. */
  nextKey: string;
  /** Last key of a transaction that was sent and whose outcome is unknown, or null. */
  sentKey: string | null;
  hasObjects?: boolean;
  /** Whether Kubernetes objects were sent whose transactions got no response. */
  hasUnknownOutcomes?: boolean | undefined;
  written: number;
  transactions: number;
  /** Revision of the last transaction, or 0 if it is not known. */
  lastRevision: number;
}

export interface PlanFolders {
  /** A folder that does not outlast the command. */
  readonly work: string;
  /** Where the unfinished plan of this cluster is, if there is one. */
  readonly kept: string;
  /** Start of the paths of this cluster's plans that were set aside. */
  readonly aborted: string;
}

/** The steps of an undo with their guards and values, on disk. */
export class Plan {
  readonly subject: Subject;
  readonly journal: Journal;
  readonly #folders: PlanFolders;
  /** Where the plan is if it outlasts the command, or null. */
  #keptDir: string | null = null;
  #store: SortedStore;
  #isOpen = true;

  private constructor(folders: PlanFolders, store: SortedStore, subject: Subject, journal: Journal) {
    this.#folders = folders;
    this.#store = store;
    this.subject = subject;
    this.journal = journal;
  }

  static async create(folders: PlanFolders, subject: Subject): Promise<Plan> {
    const journal = { counts: noCounts(), nextKey: '', sentKey: null, written: 0, transactions: 0, lastRevision: 0 };
    return new Plan(folders, await SortedStore.open(join(folders.work, 'plan'), { create: true }), subject, journal);
  }

  /**
   * Opens the unfinished plan, or the plan that was set aside under a name.
   * @throws Fail if there is none, or if another process works on it
   */
  static async open(folders: PlanFolders, name: string | null): Promise<Plan> {
    const kept = name === null ? folders.kept : abortedPlan(folders, name);
    if (!existsSync(kept)) throw noPlanIn(dirname(kept));
    const store = await SortedStore.open(kept, { create: false }).catch((err: NodeJS.ErrnoException) => {
      if (err.code === 'ERR_LOCKED')
        throw new Fail(Exit.ERROR, 'another process is still running this undo; wait for it');
      throw new Fail(Exit.ERROR, `the plan cannot be read: ${err.message}; delete ${kept}, and make a new plan`);
    });
    const { subject, journal } = JSON.parse(String(store.get('header', '')));
    const plan = new Plan(folders, store, subject, { ...journal, counts: { ...noCounts(), ...journal.counts } });
    plan.#keptDir = kept;
    return plan;
  }

  /** A new plan would take the writes since the unfinished one for part of the mistake, and overwrite them. */
  static mustHaveNoUnfinished({ kept }: PlanFolders): void {
    if (existsSync(kept))
      throw new Fail(Exit.ERROR, `another undo of this cluster is running or was interrupted; ${WAY_OUT}`);
  }

  /** The cluster ID is not enough to find a plan's cluster: all etcds with the default name and peer URL have the same ID. */
  mustBeFor(endpoints: readonly string[]): void {
    const planned = this.subject.endpoints;
    if (endpoints.some((endpoint) => planned.includes(endpoint))) return;
    throw new Fail(
      Exit.ERROR,
      `the unfinished undo was begun at ${planned.join()}, which may be another cluster with the same ID; ` +
        `if it is this cluster, add ${planned[0]} to --endpoints, and otherwise set XDG_STATE_HOME to another directory`,
    );
  }

  /** Whether the plan outlasts the command. */
  get isKept(): boolean {
    return this.#keptDir !== null;
  }

  get continueCommand(): string {
    const dir = this.#keptDir;
    return dir === null || dir === this.#folders.kept ? CONTINUE : `${CONTINUE} --plan ${basename(dir)}`;
  }

  /** Says what the user can do with a kept plan. */
  get wayOut(): string {
    return this.#keptDir === this.#folders.kept ? WAY_OUT : `finish it with "${this.continueCommand}"`;
  }

  /** Number of keys that are written or still to be written. */
  get writes(): number {
    return WRITES.reduce((sum, action) => sum + this.journal.counts[action], 0);
  }

  /** Adds or replaces the step of a key. */
  async add(step: Step, value: Buffer | undefined): Promise<void> {
    this.#setStep(step);
    if (isWrite(step) && step.createRevision !== undefined) this.journal.hasObjects = true;
    if (isWrite(step) && value !== undefined) this.#store.set('values', step.key, value);
    await this.maybeSave();
  }

  /** Turns a write into a reason to leave its key alone. */
  leaveAlone(step: Step, action: Action): void {
    this.#setStep({ ...step, action });
  }

  /** Notes a transaction that was written out of the order of the keys. @param revision 0 if it is not known */
  noteWritten(steps: readonly Step[], revision: number): void {
    for (const step of steps) this.#setStep({ ...step, isWritten: true });
    this.journal.written += steps.length;
    this.journal.transactions++;
    this.journal.lastRevision = Math.max(this.journal.lastRevision, revision);
  }

  /** Whether a part of the plan is written, or may be. */
  get isBegun(): boolean {
    const { written, sentKey, hasUnknownOutcomes = false } = this.journal;
    return written > 0 || sentKey !== null || hasUnknownOutcomes;
  }

  #setStep({ key, action, modRevision, createRevision, isWritten }: Step): void {
    const replaced = this.step(key);
    if (replaced !== undefined) this.journal.counts[replaced.action]--;
    this.journal.counts[action]++;
    const row = [action, modRevision, createRevision, isWritten ? 'written' : ''].join(' ').trimEnd();
    this.#store.set('steps', key, Buffer.from(row));
  }

  step(key: string): Step | undefined {
    const row = this.#store.get('steps', key);
    return row && stepOf(key, row);
  }

  async *steps(from = ''): AsyncGenerator<Step> {
    for await (const [key, row] of this.#store.rows('steps', from)) yield stepOf(key, row);
  }

  /** Yields the writes that are still to be made, in the order of their keys. */
  async *unwritten(): AsyncGenerator<Step> {
    for await (const step of this.steps(this.journal.nextKey)) if (isWrite(step) && !step.isWritten) yield step;
  }

  isUnwritten(key: string): boolean {
    const step = key < this.journal.nextKey ? undefined : this.step(key);
    return step !== undefined && isWrite(step) && !step.isWritten;
  }

  value({ key, action }: Step): Buffer {
    const value = action === 'delete' ? EMPTY : this.#store.get('values', key);
    if (value === undefined) throw new Fail(Exit.ERROR, 'the plan is damaged: a value is missing');
    return value;
  }

  async hasUnwrittenValues(): Promise<boolean> {
    for await (const { action } of this.unwritten()) if (action !== 'delete') return true;
    return false;
  }

  /** Saves the journal together with the changed steps. */
  save(): Promise<void> {
    this.#store.set('header', '', Buffer.from(JSON.stringify({ subject: this.subject, journal: this.journal })));
    return this.#store.flush();
  }

  async maybeSave(): Promise<void> {
    if (this.#store.needsFlush) await this.save();
  }

  /** Moves the plan to where `--continue` finds it. Readers of its steps must start again. */
  async keep(): Promise<void> {
    if (this.isKept) return;
    const { work, kept } = this.#folders;
    await this.save();
    await this.close();
    Plan.mustHaveNoUnfinished(this.#folders);
    await this.#move(join(work, 'plan'), kept);
    this.#store = await SortedStore.open(kept, { create: false });
    this.#isOpen = true;
  }

  /** Closes the unfinished plan, and moves it to where it does not stand in the way of new plans. @returns its folder */
  async setAside(): Promise<string> {
    const dir = this.#folders.aborted + randomBytes(4).toString('hex');
    await this.close();
    await this.#move(this.#folders.kept, dir);
    return dir;
  }

  async #move(from: string, to: string): Promise<void> {
    // The values may be secrets, and the state folder may have been there before with wider permissions.
    chmodSync(from, 0o700);
    for (const name of readdirSync(from)) chmodSync(join(from, name), 0o600);
    renameSync(from, to);
    this.#keptDir = to;
    await syncFolderLater(dirname(to));
  }

  /** Moves a kept plan back to the work folder. Unlike a removal in place, that leaves no half of a plan after a crash. */
  async discard(): Promise<void> {
    await this.close();
    if (this.#keptDir !== null) renameDurably(this.#keptDir, join(this.#folders.work, 'plan'));
    this.#keptDir = null;
  }

  async close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.#store.close();
  }
}

export function planFolders(work: string, clusterId: bigint): PlanFolders {
  const [dir, id] = [dirname(work), clusterId.toString(16)];
  return { work, kept: join(dir, `undo-${id}`), aborted: join(dir, `aborted-${id}-`) };
}

function noCounts(): Journal['counts'] {
  return Object.fromEntries(ACTIONS.map((action) => [action, 0])) as Journal['counts'];
}

/** @throws Fail unless this cluster has an aborted plan of that name */
function abortedPlan({ aborted }: PlanFolders, name: string): string {
  const dir = dirname(aborted);
  const names = readdirSync(dir).filter((each) => each.startsWith(basename(aborted)));
  if (names.includes(basename(name))) return join(dir, basename(name));
  throw new Fail(Exit.ERROR, `${dir} has no such plan of this cluster; it has ${names.join(', ') || 'none'}`);
}

function noPlanIn(dir: string): Fail {
  const others = readdirSync(dir)
    .filter((name) => name.startsWith('undo-'))
    .map(
      (name) => `\n${join(dir, name)} is for another cluster ID. If that cluster was restored, delete the directory.`,
    );
  return new Fail(Exit.ERROR, `${dir} has no unfinished undo of this cluster${others.join('')}`);
}

export function guarded({ key: name, action, modRevision, value }: Write): GuardedWrite {
  const key = Buffer.from(name, 'latin1');
  return { key, modRevision, op: action === 'delete' ? Op.delete(key) : Op.put(key, value) };
}

export function isFulfilled({ action, value }: Write, current: KeyValue | undefined): boolean {
  return action === 'delete' ? current === undefined : current?.lease === 0n && current.value.equals(value);
}

function isWrite({ action }: Step): boolean {
  return (WRITES as readonly Action[]).includes(action);
}

function stepOf(key: string, row: Buffer): Step {
  const [action, modRevision, created, written] = row.toString().split(' ');
  const step = { key, action: action as Action, modRevision: Number(modRevision) };
  return created === undefined ? step : { ...step, createRevision: Number(created), isWritten: written !== undefined };
}
