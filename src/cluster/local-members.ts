import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import { memberArgs } from './cluster-config.js';
import type { MemberView } from './cluster-view.js';
import { ClusterView, isRunning, READ_DELAY_MS_MAX } from './cluster-view.js';
import { Faults } from './faults.js';
import { callMember } from './member-channel.js';
import type { Exit, ProcessState } from './member-process.js';
import { MemberProcess } from './member-process.js';
import { resetHistoryFlags } from './reset-histories.js';
import type { LogSubject } from './short-lines.js';
import { statusLine } from './status.js';
import type { StoredMember } from './stored-members.js';
import { isSameMember } from './stored-members.js';

export interface MemberEvents {
  onLine(name: string, line: string): void;
  onExit(name: string, exit: Exit, was: ProcessState): void;
}

interface LocalMember {
  settings: ClusterMember;
  readonly process: MemberProcess;
  /** The URLs that the other members dial. They differ from the file's if `member update` has put a proxy in between. */
  storedUrls: readonly string[];
  /** The value of the member's last report. */
  id?: string;
  pausedAs?: 'leader' | 'follower';
}

const STOP_TIMEOUT_MS = 15_000;
const ANSWER_MS = 3000;
const WAIT_MS = 60_000;
const POLL_MS = 50;

/** The members of the local cluster or of keel/testing, with their processes and their faults. */
export class LocalMembers {
  readonly faults = new Faults(() =>
    [...this.#members].map(([name, { settings, process, storedUrls }]) => {
      return { name, peerUrls: [...settings.peerUrls, ...storedUrls], child: process.child };
    }),
  );
  /** The --initial-cluster-token of members whose flags have none. */
  token: string | null = null;
  readonly #members = new Map<string, LocalMember>();
  readonly #config: ClusterConfig;
  readonly #command: readonly string[];
  readonly #events: MemberEvents;
  #isClosed = false;

  constructor(config: ClusterConfig, command: readonly string[], events: MemberEvents) {
    this.#config = config;
    this.#command = command;
    this.#events = events;
    for (const member of config.members) this.set(member);
  }

  /** The configuration that runs, which the file may no longer have. */
  get config(): ClusterConfig {
    return { ...this.#config, members: [...this.#members.values()].map(({ settings }) => settings) };
  }

  get states(): ProcessState[] {
    return [...this.#members.values()].map(({ process }) => process.state);
  }

  /** What a reader of the members' logs needs to know. A member counts as struck while it has a fault or is down. */
  get subjects(): LogSubject[] {
    const faulty = this.faults.list().map(({ member }) => member);
    return [...this.#members].map(([name, { id, process }]) => {
      return { name, id, isStruck: faulty.includes(name) || !isRunning(process.state) };
    });
  }

  has(name: string): boolean {
    return this.#members.has(name);
  }

  /** @throws Error that lists the members, if there is none of this name */
  get(name: string): LocalMember {
    const member = this.#members.get(name);
    if (member === undefined) throw this.unknown(name);
    return member;
  }

  unknown(name: string): Error {
    return new Error(`no member "${name}"; there are ${[...this.#members.keys()].join(', ')}`);
  }

  /** Adds a member, or changes the settings of its next start. */
  set(settings: ClusterMember): void {
    const { name } = settings;
    const known = this.#members.get(name);
    if (known !== undefined) {
      known.settings = settings;
      return;
    }
    const process = new MemberProcess(
      name,
      this.#command,
      (line) => this.#events.onLine(name, line),
      (exit, was) => this.#events.onExit(name, exit, was),
    );
    this.#members.set(name, { settings, process, storedUrls: [] });
  }

  async delete(name: string): Promise<void> {
    await this.stop(name);
    this.#members.delete(name);
    await this.faults.forget(name);
  }

  /** @param stored the members of the running cluster, for a member without data */
  start(name: string, stored: readonly StoredMember[] = [], moreFlags: readonly string[] = []): void {
    this.#mustBeOpen();
    const { settings, process } = this.get(name);
    // If no member has a name yet, the cluster's first start was interrupted before the first election. So repeat that start.
    const joins = stored.some((one) => one.name)
      ? stored.map((one, i) => ({
          name: isSameMember(settings, one) ? name : one.name || `unstarted-${i}`,
          peerUrls: one.peerURLs,
        }))
      : undefined;
    const flags = {
      ...(this.token !== null && { 'initial-cluster-token': this.token }),
      ...settings.flags,
      ...resetHistoryFlags(this.#config.dataDir, settings),
    };
    process.start([...memberArgs(this.config, { ...settings, flags }, joins), ...logLevelOf(settings), ...moreFlags]);
    // A member that does not respond in time still gets the message.
    if (this.faults.list().length > 0) this.faults.send().catch(() => {});
  }

  async pause(name: string): Promise<void> {
    if (this.faults.isPaused(name)) return;
    this.get(name).pausedAs = (await this.view()).leader?.name === name ? 'leader' : 'follower';
    await this.faults.pause(name);
  }

  async stop(name: string): Promise<void> {
    await Promise.all([this.get(name).process.stop(STOP_TIMEOUT_MS), this.faults.resume(name)]);
  }

  /** Stops all members, and lets none start again. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#members.keys()].map((name) => this.stop(name)));
  }

  /** Kills all members, and lets none start again. */
  async killAll(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#members.values()].map(({ process }) => process.kill()));
  }

  #mustBeOpen(): void {
    if (this.#isClosed) throw new Error('the cluster is being stopped');
  }

  /** Asks the members over their IPC channels, which need no login. */
  async view(answerMs = ANSWER_MS): Promise<ClusterView> {
    const viewOf = async (member: LocalMember): Promise<MemberView> => {
      const { settings, process } = member;
      const stateOf = () => (this.faults.isPaused(settings.name) ? 'paused' : process.state);
      const report = isRunning(stateOf()) ? await callMember(process.child, answerMs, 'report') : null;
      if (report !== null) member.id = report.id;
      member.storedUrls = report?.members.find(({ id }) => id === report.id)?.peerUrls ?? member.storedUrls;
      const state = stateOf() === 'up' && report === null ? 'unreachable' : stateOf();
      return { ...settings, state, pid: process.pid ?? null, report };
    };
    return new ClusterView(await Promise.all([...this.#members.values()].map(viewOf)), this.faults);
  }

  /** Waits for the end of an election. The view has no leader if no member reaches a quorum. */
  afterElection(): Promise<ClusterView> {
    return this.#poll('no member leads', async (view) => {
      return view.leader !== undefined || !view.members.some((one) => view.reachesQuorum(one)) ? view : undefined;
    });
  }

  /**
   * Waits until a member serves linearizable reads. If it cannot, waits only until it listens.
   * @returns null if it serves, and otherwise why it cannot
   * @throws Error with the member's own reason if its process ends
   */
  untilServes(name: string): Promise<string | null> {
    const { process } = this.get(name);
    return this.#poll(`${name} runs, but does not serve`, async (view) => {
      const member = view.members.find((one) => one.name === name);
      if (member === undefined || member.state === 'down') throw await whyDown(process);
      if (member.state === 'paused') return 'it is paused';
      if (member.report === null) return undefined;
      const obstacle = view.obstacleOf(member);
      if (obstacle !== null) return obstacle;
      return member.state === 'up' && (await this.reads(name)) ? null : undefined;
    });
  }

  /** Whether a member serves a linearizable read now. The limit allows for injected delays. */
  async reads(name: string, answerMs = ANSWER_MS): Promise<boolean> {
    const isDelayed = this.faults.list().some(({ kind }) => kind === 'slow');
    return (
      (await callMember(this.get(name).process.child, answerMs + (isDelayed ? READ_DELAY_MS_MAX : 0), 'read')) === true
    );
  }

  /** @returns the first result of `look` that is not undefined */
  async #poll<T>(failure: string, look: (view: ClusterView) => Promise<T | undefined>): Promise<T> {
    for (const until = performance.now() + WAIT_MS; ; await sleep(POLL_MS)) {
      const view = await this.view();
      this.#mustBeOpen();
      const found = await look(view);
      if (found !== undefined) return found;
      if (performance.now() > until)
        throw new Error(`${failure} after ${WAIT_MS / 1000} s: ${statusLine(view.status)}`);
    }
  }
}

/** A member has not started because of its data. */
export class DataFailure extends Error {}

export function removedText(name: string): string {
  return `${name} was removed from the cluster; "keel cluster remove ${name}" deletes it from the file`;
}

/** Finds the reason in the last line of the member's log that has an error, or else in what it has printed beside the log. */
async function whyDown(process: MemberProcess): Promise<Error> {
  const { name, failure } = process;
  if (failure === null) return new Error(`${name} was stopped by another command`);
  if (process.wasRemoved) return new Error(removedText(name));
  const lines = failure.code === null ? [] : await process.lastLines();
  const logged = lines.map(fieldsOf).findLast(({ error }) => error);
  const reason = logged?.error ?? lines.find((line) => !line.startsWith('{'));
  const message = `${name} has ended with ${failure.how}${reason ? `: ${reason}` : ''}`;
  return logged?.['data-dir'] === undefined ? new Error(message) : new DataFailure(message);
}

function fieldsOf(line: string): { error?: string; 'data-dir'?: string } {
  try {
    return JSON.parse(line) ?? {};
  } catch {
    // Node and the flags' parser print plain text.
    return {};
  }
}

/** Logs only warnings, unless the configuration file or a variable sets the log level. */
function logLevelOf({ flags }: ClusterMember): string[] {
  const isTold = flags['log-level'] ?? process.env.ETCD_LOG_LEVEL ?? process.env.KEEL_LOG_LEVEL;
  return isTold === undefined ? ['--log-level=warn'] : [];
}
