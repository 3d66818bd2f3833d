import { setTimeout as sleep } from 'node:timers/promises';
import { dataDirsIn, hasData } from './cluster-config.js';
import type { LocalMembers } from './local-members.js';
import { areAllInPlace, mayMove, mustNotJoinOriginal, whyStranded, withMembersFile } from './move.js';
import type { StoredList, StoredMember } from './stored-members.js';
import { askStoredLists, compareMembers } from './stored-members.js';

const POLL_MS = 250;
/** A difference between the file and the data counts after this long, if the members cannot catch up for lack of a quorum. */
const PATIENCE_MS = 10_000;
/** Before a move, the members get this long to replay their own logs. */
const REPLAY_MS = 2000;
const MOVE_MS = 20_000;

/** Starts the members of a file. It follows the file where that is safe, and otherwise says how the file differs from the data. */
export class Startup {
  /** The members that have not been restarted since this start. If one of them fails to start, the cluster stops. */
  readonly inFirstRun = new Set<string>();
  isMoving = false;
  #hasCompared = false;
  readonly #members: LocalMembers;
  readonly #write: (line: string) => void;
  readonly #isStopping: () => boolean;

  constructor(members: LocalMembers, write: (line: string) => void, isStopping: () => boolean) {
    this.#members = members;
    this.#write = write;
    this.#isStopping = isStopping;
  }

  /**
   * @returns the names of the members that must come to serve
   * @throws Error if the members can never serve with this file
   */
  async run(): Promise<string[]> {
    const { config } = this.#members;
    const old = config.members.filter(hasData);
    if (old.length === 0) return this.#startNewCluster();
    // A member without data would found a cluster of its own. So it waits until the members with data have said who belongs to theirs.
    for (const { name } of old) this.#start(name);
    let lists = await this.#settledLists();
    if (mayMove(config, lists)) {
      await mustNotJoinOriginal(config, lists[0]!);
      lists = await this.#move();
    }
    this.#hasCompared = true;
    if (this.#isStopping()) return [];
    const found = lists.length === 0 ? null : compareMembers(config, lists);
    const stranded = found && !this.#members.states.includes('up') ? whyStranded(config, found.list) : null;
    if (stranded !== null) throw new Error(stranded);
    const mismatches = found?.mismatches ?? [];
    if (mismatches.length > 0) {
      this.#write(`keel: the members in ${config.file} do not match the data:`);
      for (const { advice } of mismatches) this.#write(`keel: - ${advice}`);
      this.#write(
        'keel: or, to delete all keys and begin a new cluster, run "keel cluster stop" and "keel cluster reset"',
      );
    }
    const matching = config.members.filter((member) => !mismatches.some((mismatch) => mismatch.member === member));
    for (const { name } of matching.filter((member) => !old.includes(member))) this.#start(name, found?.list.members);
    return (matching.length > 0 ? matching : old).map(({ name }) => name);
  }

  /** Whether a member's warning is about a move, which this class makes or explains. */
  handles(warning: string): boolean {
    return this.isMoving || (!this.#hasCompared && warning.includes('the cluster still lists the old peer URLs'));
  }

  #startNewCluster(): string[] {
    const { file, dataDir, members } = this.#members.config;
    const earlier = dataDirsIn(dataDir);
    if (earlier.length > 0) {
      this.#write(
        `keel: no member in ${file} has data, so this cluster is new and empty. The earlier data stays in ${earlier.join(', ')}`,
      );
    }
    for (const { name } of members) this.#start(name);
    return members.map(({ name }) => name);
  }

  #start(name: string, stored?: readonly StoredMember[], moreFlags?: readonly string[]): void {
    this.inFirstRun.add(name);
    this.#members.start(name, stored, moreFlags);
  }

  /** Asks the members for their lists until these match the file, or until more waiting would not change them. */
  async #settledLists(): Promise<StoredList[]> {
    const { config } = this.#members;
    let firstResponseAt = Infinity;
    let movableSince = Infinity;
    for (; !this.#isStopping(); await sleep(POLL_MS)) {
      const { states } = this.#members;
      const isPatienceOver = Date.now() >= Math.min(firstResponseAt + PATIENCE_MS, movableSince + REPLAY_MS);
      const lists = await askStoredLists(config);
      if (isPatienceOver || !states.includes('starting')) return lists;
      if (lists.length === 0) continue;
      const haveAllResponded = lists.length === states.filter((state) => state !== 'down').length;
      if (haveAllResponded && compareMembers(config, lists).mismatches.length === 0) return lists;
      firstResponseAt = Math.min(firstResponseAt, Date.now());
      movableSince = mayMove(config, lists) ? Math.min(movableSince, Date.now()) : Infinity;
    }
    return [];
  }

  /** The members file is for this one start, because it would undo `keel cluster add` and `remove`. */
  async #move(): Promise<StoredList[]> {
    const { config } = this.#members;
    this.#write(`keel: moving the members to the new peer URLs in ${config.file}`);
    this.isMoving = true;
    const hasMoved = await withMembersFile(config, async (flag) => {
      await this.#restartAll([flag]);
      for (const until = Date.now() + MOVE_MS; Date.now() < until && !this.#isStopping(); await sleep(POLL_MS))
        if (areAllInPlace(config, await askStoredLists(config))) return true;
      return false;
    });
    if (this.#isStopping()) return [];
    if (!hasMoved) {
      throw new Error(
        `the members have not recorded their new peer URLs within ${MOVE_MS / 1000} s. ` +
          'Set the flag "log-level" to "info" in the file, and start again to see why',
      );
    }
    await this.#restartAll([]);
    this.isMoving = false;
    return this.#settledLists();
  }

  async #restartAll(moreFlags: readonly string[]): Promise<void> {
    const names = this.#members.config.members.map(({ name }) => name);
    await Promise.all(names.map((name) => this.#members.stop(name)));
    if (!this.#isStopping()) for (const name of names) this.#start(name, [], moreFlags);
  }
}
