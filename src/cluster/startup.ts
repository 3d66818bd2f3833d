import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import { dataDirsIn, hasData } from './cluster-config.js';
import { ownToken } from './cluster-token.js';
import type { LocalMembers } from './local-members.js';
import { areAllInPlace, withMembersFile } from './move.js';
import { mustNotRun } from './run-file.js';
import type { ReadData } from './start-facts.js';
import { gatherFacts } from './start-facts.js';
import type { StartPlan } from './start-plan.js';
import { planStart } from './start-plan.js';
import type { Comparison, StoredList, StoredMember } from './stored-members.js';
import { askStoredLists, compareMembers, isSameMember } from './stored-members.js';

const POLL_MS = 100;
const MOVE_MS = 20_000;

type AcceptedPlan = Exclude<StartPlan, { kind: 'reject' }>;

/** Decides a start, and changes nothing. @throws Error with the reason if the start is rejected */
export async function mustBeStartable(config: ClusterConfig, readData: ReadData): Promise<AcceptedPlan> {
  await mustNotRun(config.dataDir);
  const plan = planStart(await gatherFacts(config, readData));
  if (plan.kind === 'reject') throw new Error(plan.reason);
  return plan;
}

/** Starts the members of a file. It follows the file where that is safe, and otherwise says how the file differs from the data. */
export class Startup {
  /** The members that have not been restarted since this start. If one of them fails to start, the cluster stops. */
  readonly inFirstRun = new Set<string>();
  isMoving = false;
  #hasMoved = false;
  /** These are shown only if the move fails. */
  readonly #warningsOfMove: string[] = [];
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
   * @throws Error if a move fails
   */
  async run(plan: AcceptedPlan): Promise<string[]> {
    const { config } = this.#members;
    const old = config.members.filter(hasData);
    this.#members.token = ownToken(config, old.length === 0);
    if (old.length === 0) return this.#startNewCluster();
    if (plan.kind === 'move') return this.#move();
    for (const { name } of old) this.#start(name);
    const found = await this.#compare(plan.comparison, old);
    if (this.#isStopping()) return [];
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
  handles(name: string, warning: string): boolean {
    if (this.isMoving) {
      if (!warning.includes('a remote peer')) this.#warningsOfMove.push(`${name} | ${warning}`);
      return true;
    }
    if (!this.inFirstRun.has(name)) return false;
    // After a move, the first member that runs again dials the others before they listen.
    const awaitsPeers = this.#hasMoved && this.#members.states.includes('starting');
    return warning.includes(awaitsPeers ? 'a remote peer' : 'the cluster still lists the old peer URLs');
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

  /**
   * Waits until the members without data can start, since they join only if a running member lists them.
   * @param planned null if no directory could be read. The members then say who belongs to their cluster, once they have repaired it
   */
  async #compare(planned: Comparison | null, old: readonly ClusterMember[]): Promise<Comparison | null> {
    const { config } = this.#members;
    const joiners = config.members.filter(
      (one) => !old.includes(one) && !planned?.mismatches.some(({ member }) => member === one),
    );
    const hasJoiners = ({ members }: StoredList): boolean =>
      joiners.every((joiner) => members.some((stored) => isSameMember(joiner, stored)));
    for (; !this.#isStopping(); await sleep(POLL_MS)) {
      const haveAllStarted = !this.#members.states.includes('starting');
      const lists = await askStoredLists(config);
      if (planned !== null && (haveAllStarted || joiners.length === 0 || lists.some(hasJoiners))) return planned;
      if (planned === null && (haveAllStarted || lists.length > 0))
        return lists.length === 0 ? null : compareMembers(config, lists);
    }
    return null;
  }

  /** The members file is for this one start, because it would undo `keel cluster add` and `remove`. */
  async #move(): Promise<string[]> {
    const { config } = this.#members;
    this.isMoving = true;
    const hasMoved = await withMembersFile(config, async (flag) => {
      await this.#restartAll([flag]);
      // The caller prints its first lines, and opens its log, before the next turn of the event loop.
      await sleep(0);
      this.#write(`keel: moving the members to the new peer URLs in ${config.file}`);
      for (const until = Date.now() + MOVE_MS; Date.now() < until && !this.#isStopping(); await sleep(POLL_MS)) {
        // A member that is up has applied all changes of an earlier move that was interrupted.
        if (this.#members.states.includes('up') && areAllInPlace(config, await askStoredLists(config))) return true;
      }
      return false;
    });
    if (this.#isStopping()) return [];
    if (!hasMoved) {
      for (const line of this.#warningsOfMove) this.#write(line);
      throw new Error(
        `the members have not recorded their new peer URLs within ${MOVE_MS / 1000} s. Keep all data directories. ` +
          'If no warning above says why, set the flag "log-level" to "info" in the file, and start again',
      );
    }
    await this.#restartAll([]);
    this.isMoving = false;
    this.#hasMoved = true;
    return config.members.map(({ name }) => name);
  }

  async #restartAll(moreFlags: readonly string[]): Promise<void> {
    const names = this.#members.config.members.map(({ name }) => name);
    await Promise.all(names.map((name) => this.#members.stop(name)));
    if (!this.#isStopping()) for (const name of names) this.#start(name, [], moreFlags);
  }
}
