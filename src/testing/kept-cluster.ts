import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { isRunning } from '../cluster/cluster-view.js';
import { LocalMembers } from '../cluster/local-members.js';
import type { Flags, MemberInfo, ProcessChange } from './keeper-api.js';
import { KEEL, poll, untilReady } from './kept-process.js';
import { PortBlock } from './ports.js';

/** Above the ports of `npm start`, below the node ports of Services. */
const PORTS = { first: 24_000, blocks: 250, size: 24 };
const PROBE_MS = 1000;
const LOG_LINES_MAX = 10_000;

/** Members in the keeper's process. They run as those of the local cluster do, but the waits and errors are keel/testing's. */
export class KeptCluster {
  readonly members: LocalMembers;
  /** The lines of all runs of each member. A log is cut to the limit when it has twice as many. */
  readonly #logs = new Map<string, string[]>();
  /** The end of each member's last restart, whether it has succeeded or not. */
  readonly #restarts = new Map<string, Promise<unknown>>();
  readonly #onProcess: (change: ProcessChange) => void;

  constructor(dataDir: string, onProcess: (change: ProcessChange) => void) {
    this.#onProcess = onProcess;
    this.members = new LocalMembers({ file: '', dataDir, members: [] }, [...KEEL, 'server'], {
      onLine: (name, line) => {
        const log = this.#logs.get(name)!;
        if (log.push(`${line}\n`) > 2 * LOG_LINES_MAX) this.#logs.set(name, log.slice(-LOG_LINES_MAX));
      },
      onExit: (name) => onProcess({ name, pid: undefined }),
    });
  }

  async start(size: number, given: Flags): Promise<MemberInfo[]> {
    const urls = (await new PortBlock(PORTS).take(size * 2)).map((port) => `http://127.0.0.1:${port}`);
    const flags: Record<string, string> = { 'initial-cluster-token': randomUUID() };
    for (const [flag, value] of Object.entries(given)) flags[flag] = String(value);
    const infos = urls.slice(0, size).map((endpoint, i) => {
      const name = `m${i + 1}`;
      return { name, endpoint, dataDir: join(this.members.config.dataDir, name) };
    });
    for (const [i, { name, endpoint, dataDir }] of infos.entries()) {
      this.members.set({ name, dataDir, clientUrls: [endpoint], peerUrls: [urls[size + i]!], flags });
      this.#logs.set(name, []);
    }
    for (const name of this.#names) this.#startProcess(name);
    await this.#untilReady(this.#names);
    return infos;
  }

  /** A leader that is cut off keeps its title for a while; only the true one can serve a linearizable read. */
  async leader(): Promise<string> {
    const claimant = async () => (await this.members.view(PROBE_MS)).leader?.name;
    const leader = await poll(async () => {
      const name = await claimant();
      return name !== undefined && (await this.members.reads(name, PROBE_MS)) && (await claimant()) === name
        ? name
        : undefined;
    });
    if (leader !== undefined) return leader;
    throw new Error(
      `no leader within a minute: ${this.#describe()}. A leader needs a majority: restart(), resume() or heal()`,
    );
  }

  get endpoints(): string[] {
    return this.members.config.members.flatMap(({ clientUrls }) => clientUrls);
  }

  log(name: string): string {
    return this.#logs.get(name)!.slice(-LOG_LINES_MAX).join('');
  }

  async kill(name: string): Promise<void> {
    await this.#restarts.get(name);
    await this.members.get(name).process.kill();
  }

  async pause(name: string): Promise<void> {
    await this.#restarts.get(name);
    await this.members.faults.pause(name);
  }

  async resume(name: string): Promise<void> {
    await this.#restarts.get(name);
    await this.members.faults.resume(name);
    await this.#untilReady(this.#running());
  }

  restart(name: string): Promise<void> {
    const restarted = this.kill(name).then(() => {
      this.#startProcess(name);
      return this.#untilReady(this.#running());
    });
    this.#restarts.set(name, Promise.allSettled([restarted]));
    return restarted;
  }

  #startProcess(name: string): void {
    this.members.start(name);
    this.#onProcess({ name, pid: this.members.get(name).process.pid });
  }

  async heal(): Promise<void> {
    await this.members.faults.heal({ resumes: false });
    await this.#untilReady(this.#running());
  }

  async #untilReady(names: readonly string[]): Promise<void> {
    await Promise.all(names.map((name) => untilReady(this.members.get(name).process, () => this.#isReady(name))));
  }

  /** Whether the member serves. Without a quorum, or behind a cut or very slow links, it may never serve, and only has to listen. */
  async #isReady(name: string): Promise<boolean> {
    const view = await this.members.view(PROBE_MS);
    const member = view.members.find((other) => other.name === name)!;
    if (member.state === 'paused') return true;
    // A member that the test runs itself may be about to vote, so the wait goes on.
    const countsOthers = true;
    const isCutOff = this.#cutFrom(name).length > 0 || view.isTooSlow(member);
    if (isCutOff || !view.reachesQuorum(member, countsOthers)) return member.report !== null;
    return member.state === 'up' && this.members.reads(name, PROBE_MS);
  }

  get #names(): string[] {
    return this.members.config.members.map(({ name }) => name);
  }

  #running(): string[] {
    const { members } = this;
    return this.#names.filter((name) => isRunning(members.get(name).process.state) && !members.faults.isPaused(name));
  }

  #cutFrom(name: string): string[] {
    return this.#names.filter((other) => this.members.faults.isCut(name, other));
  }

  #describe(): string {
    const state = (name: string) => {
      if (!isRunning(this.members.get(name).process.state)) return 'is down';
      if (this.members.faults.isPaused(name)) return 'is paused';
      const cuts = this.#cutFrom(name);
      return cuts.length === 0 ? 'runs' : `is cut from ${cuts.join(' and ')}`;
    };
    return this.#names.map((name) => `${name} ${state(name)}`).join(', ');
  }
}
