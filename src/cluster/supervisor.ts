import { randomBytes } from 'node:crypto';
import type { Server } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import { memberArgs } from './cluster-config.js';
import type { ControlReply, ControlRequest } from './control.js';
import { listenControl } from './control.js';
import type { ProcessState } from './member-process.js';
import { MemberProcess } from './member-process.js';
import { claimFolder, readRunFile, removeRunFile } from './run-file.js';
import type { MemberStatus } from './status.js';
import { StatusProbe, statusLine } from './status.js';
import type { StoredList } from './stored-members.js';
import { askStoredLists, compareMembers, hasData, isSameMember } from './stored-members.js';
import type { PortClaim } from './taken-ports.js';
import { claimsOf, takenPorts } from './taken-ports.js';

export interface SupervisorOptions {
  /** Program and first arguments that run a member, before the flags of `server`. */
  readonly command: readonly string[];
  readonly write: (line: string) => void;
}

const STOP_TIMEOUT_MS = 15_000;
const STATUS_MS = 1000;
/** Time that members have to elect a leader before their state is printed. */
const FIRST_STATUS_MS = 10_000;

/**
 * Runs a local cluster in one terminal: members are child processes, and their output is prefixed with their names. All
 * members start or none: if another program has the port of one, clients that look for the member would reach that
 * program.
 */
export class Supervisor {
  readonly #config: ClusterConfig;
  readonly #options: SupervisorOptions;
  readonly #members: MemberProcess[];
  readonly #probe: StatusProbe;
  #server: Server | null = null;
  #timer: NodeJS.Timeout | null = null;
  #lastState = '';
  readonly #caughtUp = new Set<string>();
  /** Members restarted by a command. Their failure does not end the cluster. */
  readonly #restarted = new Set<string>();
  #stopping: Promise<void> | null = null;
  #ended!: (failed: boolean) => void;
  #failed = false;
  /** Settles when the cluster has stopped: true if a member failed before it served. */
  readonly ended: Promise<boolean>;

  constructor(config: ClusterConfig, options: SupervisorOptions) {
    this.#config = config;
    this.#options = options;
    this.#probe = new StatusProbe(config);
    const width = Math.max(...config.members.map((member) => member.name.length));
    this.#members = config.members.map((member) => {
      const prefix = `${member.name.padEnd(width)} | `;
      return new MemberProcess(
        member.name,
        options.command,
        (line) => {
          // Hide warnings during a stop, when members lose their peers one by one.
          if (this.#stopping === null || !line.startsWith('{"level":"warn"')) options.write(prefix + line);
        },
        (how, was) => this.#onExit(member.name, how, was),
      );
    });
    this.ended = new Promise((resolve) => {
      this.#ended = resolve;
    });
  }

  /**
   * @returns false if stop() was called before the members were started
   * @throws Error if a cluster is running on the folder or a port is in use; nothing is started then
   */
  async start(): Promise<boolean> {
    const { dataDir, file } = this.#config;
    const other = await readRunFile(dataDir);
    if (other !== null) throw isRunning(dataDir, other.pid);
    const taken = await takenPorts(claimsOf(this.#config));
    if (taken.length > 0) throw new Error(portsTaken(taken, file));
    const token = randomBytes(16).toString('hex');
    const { port, server } = await listenControl(token, (request) => this.#control(request));
    if (this.#stopping !== null) {
      server.close();
      return false;
    }
    const winner = await claimFolder(dataDir, { pid: process.pid, port, token });
    if (winner !== null) {
      server.close();
      throw isRunning(dataDir, winner.pid);
    }
    this.#server = server;
    const { members } = this.#config;
    const old = members.filter(hasData);
    // Beside members with data, one without would begin a cluster of its own. It waits until their list is known.
    for (const member of old.length > 0 ? old : members) this.#run(member);
    if (old.length > 0) void this.#admitOthers(old);
    this.#watch(Date.now() + FIRST_STATUS_MS);
    return true;
  }

  /** @param list of the running cluster, for a member without data */
  #run(member: ClusterMember, list?: StoredList): void {
    // If no member has a name yet, the first start was interrupted before the first election, and begins again.
    const joins = list?.members.some(({ name }) => name)
      ? list.members.map((stored, i) => ({
          name: isSameMember(member, stored) ? member.name : stored.name || `unstarted-${i}`,
          peerUrls: stored.peerURLs,
        }))
      : undefined;
    const args = memberArgs(this.#config, member, joins);
    this.#find(member.name)?.start([...args, ...logLevelOf(member)]);
  }

  /** Says how the file differs from the data of the members in `old`, and starts the others if the cluster expects them. */
  async #admitOthers(old: readonly ClusterMember[]): Promise<void> {
    const { file, dataDir, members } = this.#config;
    const { write } = this.#options;
    const found = await this.#compare();
    if (this.#stopping !== null) return;
    const mismatches = found?.mismatches ?? [];
    if (mismatches.length > 0) {
      write(`keel: the members in ${file} do not match the data ("keelctl member list" shows their IDs):`);
      for (const { advice } of mismatches) write(`keel: - ${advice}`);
      write(
        `keel: or, to begin a new cluster and lose all keys, stop this one and delete the members' data directories in ${dataDir}`,
      );
    }
    for (const member of members) {
      if (!old.includes(member) && !mismatches.some((one) => one.member === member)) this.#run(member, found?.list);
    }
  }

  /**
   * Compares the file with the data. A difference counts once the members have caught up, or cannot for lack of a quorum.
   * @returns null if no member tells its list
   */
  async #compare(): Promise<ReturnType<typeof compareMembers> | null> {
    let patientUntil = Number.POSITIVE_INFINITY;
    for (; this.#stopping === null; await sleep(STATUS_MS / 4)) {
      const isSettled = Date.now() >= patientUntil || this.#members.every(({ state }) => state !== 'starting');
      const lists = await askStoredLists(this.#config);
      const found = lists.length === 0 ? null : compareMembers(this.#config, lists);
      const haveAllAnswered = lists.length === this.#members.filter(({ state }) => state !== 'down').length;
      if (isSettled || (haveAllAnswered && found?.mismatches.length === 0)) return found;
      if (found !== null) patientUntil = Math.min(patientUntil, Date.now() + FIRST_STATUS_MS);
    }
    return null;
  }

  #onExit(name: string, how: string, was: ProcessState): void {
    const { write } = this.#options;
    if (was === 'stopping') return write(`keel: ${name} ended`);
    if (was === 'up' || this.#restarted.has(name)) {
      return write(`keel: ${name} stopped unexpectedly: ${how}; "keel cluster restart ${name}" starts it again`);
    }
    // A member ends without an error only when it has been removed.
    if (how === 'status 0') write(`keel: ${name} was removed from the cluster; delete it from ${this.#config.file}`);
    write(`keel: ${name} failed to start: ${how}; see its last lines above. Stopping the others`);
    this.#failed = true;
    void this.stop();
  }

  /** Prints the status whenever it changes. A new cluster without a leader is only reported after `patientUntil`. */
  #watch(patientUntil: number): void {
    const isNew = this.#lastState === '';
    const look = async (): Promise<void> => {
      const all = await this.#all();
      if (this.#stopping !== null) return;
      const state = this.#stateOf(all);
      const isSettling = isNew && Date.now() < patientUntil && this.#caughtUp.size < all.length;
      if (state !== this.#lastState && !isSettling) {
        this.#options.write(`keel: ${statusLine(all)}`);
        this.#lastState = state;
      }
      this.#watch(patientUntil);
    };
    this.#timer = setTimeout(() => void look(), isNew ? STATUS_MS / 4 : STATUS_MS);
  }

  /** Returns a text that changes when a member starts, stops, leads or has caught up, but not with each write. */
  #stateOf(all: readonly MemberStatus[]): string {
    const index = all.find((member) => member.leads)?.raftIndex ?? Number.POSITIVE_INFINITY;
    for (const { name, state, appliedIndex } of all) {
      if (state !== 'up') this.#caughtUp.delete(name);
      else if (appliedIndex >= index) this.#caughtUp.add(name);
    }
    return all.map(({ name, state, leads }) => `${state} ${leads} ${this.#caughtUp.has(name)}`).join();
  }

  #all(): Promise<MemberStatus[]> {
    return this.#probe.all((name) => this.#find(name)?.state ?? 'down');
  }

  #find(name: string): MemberProcess | undefined {
    return this.#members.find((member) => member.name === name);
  }

  async #control(request: ControlRequest): Promise<ControlReply> {
    if (request.command === 'status') return { ok: true, message: statusLine(await this.#all()) };
    if (request.command === 'stop') {
      // Reply first, since stop() closes the listener.
      setImmediate(() => void this.stop());
      return { ok: true, message: 'stopping' };
    }
    const member = this.#find(request.member ?? '');
    if (member === undefined) {
      const names = this.#members.map((m) => m.name).join(', ');
      return { ok: false, message: `no member "${request.member ?? ''}"; there are ${names}` };
    }
    if (request.command === 'kill') {
      if (member.state === 'down') return { ok: false, message: `${member.name} is not running` };
      await member.kill();
      return { ok: true, message: `killed ${member.name}` };
    }
    await member.stop(STOP_TIMEOUT_MS);
    const settings = this.#config.members.find(({ name }) => name === member.name) as ClusterMember;
    const lists = hasData(settings) ? [] : await askStoredLists(this.#config);
    const found = lists.length === 0 ? null : compareMembers(this.#config, lists);
    const mismatch = found?.mismatches.find((one) => one.member === settings);
    if (mismatch !== undefined) return { ok: false, message: mismatch.advice };
    // Do not start a member that no one would stop.
    if (this.#stopping !== null) return { ok: false, message: 'the cluster is being stopped' };
    this.#restarted.add(member.name);
    this.#run(settings, found?.list);
    return { ok: true, message: `restarted ${member.name}` };
  }

  /** Stops all members cleanly. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    if (this.#timer !== null) clearTimeout(this.#timer);
    await Promise.all(this.#members.map((member) => member.stop(STOP_TIMEOUT_MS)));
    this.#probe.close();
    if (this.#server !== null) {
      this.#server.close();
      removeRunFile(this.#config.dataDir);
    }
    this.#ended(this.#failed);
  }
}

/** Logs only warnings, unless the configuration file or a variable sets the log level. */
function logLevelOf({ flags }: ClusterMember): string[] {
  const isTold = flags['log-level'] ?? process.env.ETCD_LOG_LEVEL ?? process.env.KEEL_LOG_LEVEL;
  return isTold === undefined ? ['--log-level=warn'] : [];
}

function isRunning(dataDir: string, pid: number): Error {
  return new Error(`a cluster is already running on ${dataDir} (process ${pid}); "keel cluster stop" stops it`);
}

function portsTaken(taken: readonly PortClaim[], file: string): string {
  const list = taken.map(({ address, by }) => `${address} (${by})`).join(', ');
  return (
    `in use by another program: ${list}. It may be an etcd, or a cluster that was started in another folder: stop it, or ` +
    `change the ports in ${file}. No member was started`
  );
}
