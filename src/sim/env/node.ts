import type { Env } from '../../base/util/interfaces/env.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import { nullLogger } from '../../base/util/interfaces/log.js';
import type { Rng } from '../../base/util/rng.js';
import type { InitialMember, Member, MemberConfig } from '../../store/server/index.js';
import { openMember, restoreMember, TlsWait } from '../../store/server/index.js';
import { parseConfState } from '../../store/server/state/conf-changes.js';
import type { BboltReader } from '../../store/storage/bbolt/index.js';
import { simCrypto } from './crypto.js';
import type { CrashMode } from './disk/disk.js';
import { SimDisk } from './disk/disk.js';
import type { SimDiskOptions } from './disk/disk-faults.js';
import type { Engine, SimTimer } from './engine.js';
import { Incarnation } from './engine.js';
import type { SimNet } from './net/net.js';
import { SimObjects, simPacker, WALL_START } from './objects.js';
import type { SimLevelOptions } from './store.js';
import { SimLevel } from './store.js';

export interface NodeOptions {
  readonly config: MemberConfig;
  readonly logger?: Logger;
  /** Clock drift of this node, in parts per million. */
  readonly driftPpm?: number;
  readonly disk?: Partial<SimDiskOptions>;
  readonly store?: Partial<SimLevelOptions>;
  /** Destination of backups, whatever their URL. Default: one of its own. */
  readonly objects?: SimObjects;
  /** Name under which the destination of backups knows this machine. Default: the member's. */
  readonly machine?: string;
  /** Peer URL at which it listens. Default: the last one that it advertises. */
  readonly listenUrl?: string;
  /** Time until work runs that was deferred to the end of a turn of the event loop. Default 0. */
  readonly turnUs?: number;
}

/** Duration from which an operation of the disk counts as a stall. */
const STALL_US = 100_000;

/** Callbacks for observers of a node. */
export interface NodeWatcher {
  /** Called when a process has opened its folder, before it applies anything. */
  opened(node: SimNode, member: Member): void;
  /** Called when the process has ended for any reason. */
  ended(node: SimNode): void;
}

/**
 * Machine of the simulated cluster: a disk that survives crashes, and a process with production code that can be
 * started, paused and killed.
 */
export class SimNode {
  readonly name: string;
  readonly disk: SimDisk;
  readonly stores: SimLevel;
  readonly #engine: Engine;
  readonly #net: SimNet;
  readonly #rng: Rng;
  #options: NodeOptions;
  #opened = false;
  readonly #logger: Logger;
  #tlsWait: TlsWait | null = null;
  #life: Incarnation | null = null;
  #lives = 0;
  /** The process that has got SIGTERM. */
  #terminated: Incarnation | null = null;
  /** Member of the running process, once it has opened its folder. */
  member: Member | null = null;
  /** Error with which the last process stopped by itself. */
  failure: Error | null = null;
  /** Called when a process stops by itself. */
  onFailure: ((err: Error) => void) | null = null;
  /** Called when a process begins to serve clients. */
  onReady: (() => void) | null = null;
  /** Called when the process has ended because its member was removed. */
  onRemoved: ((memberId: bigint) => void) | null = null;
  watcher: NodeWatcher | null = null;
  /** Opens the client port of each new process, see serveClients. */
  #clientPort: ((member: Member, env: Env) => void) | null = null;
  #openClientPort: (() => void) | null = null;
  /** Whether the running process serves clients. */
  ready = false;
  /** Whether its disk was damaged on purpose. */
  rotten = false;
  /** Whether its machine has lost power since it last ran. This is up to date only while it is down. */
  lostPower = false;
  /** Whether it has lost its volume, and may not be a voter again yet. */
  rejoins = false;
  /** Ids with which its member ran on volumes that are lost. */
  readonly lostIds = new Set<bigint>();
  #lastId: bigint | null = null;
  /** Whether it was removed from the cluster and should stop once it learns that. */
  leaving = false;
  /** Whether it has stopped for good. */
  gone = false;
  /** Error of the wall clock in ms. May jump. */
  wallOffsetMs = 0;
  /** The time in ms that counts as the work of its process. Code takes no virtual time, so only a fault adds to it. */
  busyMs = 0;
  #driftPpm: number;
  /** Virtual time and local time at the last change of the drift. */
  #clockSet = { at: 0, us: 0 };
  #crashAtAck: CrashMode | null = null;
  #whenBusy: (() => void) | null = null;
  #crashAtBusy: { events: number; mode: CrashMode } | null = null;
  /** Operations of disk and store that wait while the disk hangs; null while it works. */
  #hung: (() => void)[] | null = null;
  #stalledUntil = 0;
  /** End of the last pause or hang of the disk. */
  #resumedAt = 0;

  constructor(engine: Engine, net: SimNet, rng: Rng, options: NodeOptions) {
    this.#engine = engine;
    this.#net = net;
    this.#rng = rng;
    this.#options = options;
    this.#driftPpm = options.driftPpm ?? 0;
    this.name = options.config.name;
    this.#logger = options.logger ?? nullLogger;
    const schedule = (delayUs: number, fn: () => void): void => {
      if (delayUs >= STALL_US) this.#stalledUntil = Math.max(this.#stalledUntil, engine.now + delayUs);
      engine.schedule(delayUs, () => (this.#hung === null ? this.#life?.run(fn) : this.#hung.push(fn)));
    };
    this.disk = new SimDisk({ schedule, rng: rng.split('disk'), options: options.disk ?? {} });
    this.stores = new SimLevel({ schedule, rng: rng.split('store'), disk: this.disk, options: options.store ?? {} });
  }

  /** Returns the local monotonic time in µs. */
  #localUs(): number {
    const { at, us } = this.#clockSet;
    return us + ((this.#engine.now - at) * (1_000_000 + this.#driftPpm)) / 1_000_000;
  }

  /** Changes the clock drift, in parts per million. Running timers are not affected. */
  setDrift(ppm: number): void {
    this.#clockSet = { at: this.#engine.now, us: this.#localUs() };
    this.#driftPpm = ppm;
  }

  get config(): MemberConfig {
    return this.#options.config;
  }

  /**
   * Whether it is a new member that has never opened its folder. Such a member must learn its id from others before it
   * can start.
   */
  get joins(): boolean {
    return this.#options.config.initialClusterState === 'existing' && !this.#opened;
  }

  /** Sets --initial-cluster for the next start of a new member. */
  setInitialCluster(others: readonly InitialMember[]): void {
    this.configure({ initialCluster: others });
  }

  /** Changes flags for the next start. */
  configure(config: Partial<MemberConfig>): void {
    this.#options = { ...this.#options, config: { ...this.#options.config, ...config } };
  }

  get up(): boolean {
    return this.#life?.alive === true;
  }

  /** Returns the number of pending events and of connections. */
  held(): { events: number; connections: number } {
    return { events: this.#engine.waiting(this.#life), connections: this.#net.connections(this.name) };
  }

  /** Holds every queued operation of the disk and the store, until `releaseDisk`. */
  hangDisk(): void {
    this.#hung ??= [];
  }

  releaseDisk(): void {
    const hung = this.#hung;
    if (hung === null) return;
    this.#hung = null;
    this.#resumedAt = this.#engine.now;
    for (const fn of hung) this.#life?.run(fn);
  }

  /** Whether the disk hangs, or a sync stalls. */
  get diskHangs(): boolean {
    return this.#hung !== null || this.#engine.now < this.#stalledUntil;
  }

  /** Whether the process was paused, or its disk hung, at any time since `us`. */
  stalledSince(us: number): boolean {
    return this.paused || this.diskHangs || Math.max(this.#resumedAt, this.#stalledUntil) > us;
  }

  get waitsForTls(): boolean {
    return this.#tlsWait?.isWaiting === true;
  }

  get paused(): boolean {
    return this.#life?.paused === true;
  }

  start(): void {
    if (this.up || this.gone) return;
    this.failure = null;
    if (this.#peerAddress.startsWith('tls:')) this.#net.withCertificates.add(this.name);
    else this.#net.withCertificates.delete(this.name);
    const life = new Incarnation(this.#engine, (err) => this.#died(life, err));
    this.#life = life;
    this.busy();
    const env = this.#env(life);
    life.run(() => (this.#tlsWait = new TlsWait(env, this.#options.config)));
    life.run(() =>
      openMember(
        env,
        this.#options.config,
        (err, member) => {
          if (err !== null || member === null) return this.#died(life, err ?? new Error('no member'));
          this.#serve(life, member, env);
        },
        [this.#peerAddress],
      ),
    );
  }

  /** Creates its folder from a snapshot, as `keelutl snapshot restore` does on a new machine. */
  restore(reader: BboltReader, done: () => void, bumpRevision?: number): void {
    const life = new Incarnation(this.#engine, (err) => this.#died(life, err));
    this.#life = life;
    const options = { ...this.#options.config, bumpRevision };
    life.run(() =>
      restoreMember(this.#env(life), options, reader, (err) => {
        if (err !== null) return this.#died(life, err);
        this.#end(life, 'process');
        done();
      }),
    );
  }

  /** Starts a process that is no member, such as an offline tool. `crash` ends it. */
  startTool(): Env {
    const life = new Incarnation(this.#engine, (err) => this.#died(life, err));
    this.#life = life;
    return this.#env(life);
  }

  /** Number of processes that were started on this node. */
  get lives(): number {
    return this.#lives;
  }

  /** Lets the current and each later process open a client port once it serves clients. */
  serveClients(open: (member: Member, env: Env) => void): void {
    if (this.#clientPort !== null) return;
    this.#clientPort = open;
    if (this.ready) this.#life?.run(() => this.#openClientPort?.());
  }

  #serve(life: Incarnation, member: Member, env: Env): void {
    this.member = member;
    this.#opened = true;
    this.#lastId = member.memberId;
    // The process seems to grow from half of its budget to all of it, again and again.
    member.memory.measure = () => member.memory.budget * (0.5 + (env.clock.now() % 5000) / 10_000);
    this.watcher?.opened(this, member);
    member.onEnded = () => {
      if (this.#life !== life) return;
      // With a list, `keel server` starts a removed member again.
      if (!this.config.membersFile) this.gone = true;
      this.#end(life, 'process');
      this.onRemoved?.(member.memberId);
      this.start();
    };
    member.onReady = () => {
      this.#tlsWait?.close();
      if (this.#terminated === life) return;
      this.ready = true;
      this.#openClientPort = () => this.#clientPort?.(member, env);
      this.#openClientPort();
      this.onReady?.();
    };
    member.listen(this.#peerAddress, (err) => {
      if (err !== null) return this.#died(life, err);
      member.start();
    });
  }

  get listenUrl(): string {
    return this.#options.listenUrl ?? this.#options.config.advertisePeerUrls.at(-1) ?? '';
  }

  get #peerAddress(): string {
    return this.listenUrl.replace('http://', '').replace('https://', 'tls://');
  }

  #env(life: Incarnation): Env {
    const engine = this.#engine;
    this.#lives++;
    return {
      clock: {
        now: () => this.#localUs() / 1000,
        busy: () => this.busyMs,
        wall: () => WALL_START + this.wallOffsetMs + Math.floor(engine.now / 1000),
      },
      timers: {
        set: (delayMs, fn) => life.schedule((delayMs * 1e9) / (1_000_000 + this.#driftPpm), fn),
        clear: (handle) => engine.cancel(handle as SimTimer),
        defer: (fn) => life.schedule(this.#options.turnUs ?? 0, fn),
      },
      rng: this.#rng.split(`life ${this.#lives}`),
      disk: this.disk,
      stores: this.stores,
      net: this.#net.attach(this.name, life),
      crypto: simCrypto(this.#rng.split(`secrets ${this.#lives}`), (us, fn) => life.schedule(us, fn)),
      log: this.#logger.with({ member: this.name }),
      openObjects: () =>
        (this.#options.objects ?? new SimObjects(engine, this.#rng.split('objects'))).open(
          { machine: this.#options.machine ?? this.name, isAlive: () => life.alive },
          (us, fn) => life.schedule(us, fn),
        ),
      packer: simPacker((us, fn) => life.schedule(us, fn)),
      fatal: (err) => this.#died(life, err),
    };
  }

  #died(life: Incarnation, err: Error): void {
    if (!life.alive || this.#life !== life) return;
    this.failure = err;
    this.#end(life, 'process');
    this.onFailure?.(err);
  }

  #end(life: Incarnation, mode: CrashMode): void {
    life.end();
    this.lostPower = mode !== 'process' || (this.lostPower && this.member === null);
    this.#stalledUntil = 0;
    this.#life = null;
    this.member = null;
    this.#tlsWait = null;
    this.ready = false;
    this.watcher?.ended(this);
    this.#net.down(this.name);
    if (mode === 'process') this.stores.kill();
    else this.stores.crash();
    this.disk.crash(mode);
  }

  /**
   * Ends the process now.
   * @param mode fate of unsynced writes
   */
  crash(mode: CrashMode): void {
    if (this.#life !== null) this.#end(this.#life, mode);
  }

  /** Sends SIGTERM: the process takes no more clients, and ends when its member has stopped. */
  terminate(): void {
    const life = this.#life;
    this.#terminated = life;
    this.ready = false;
    const exit = (): void => void life?.schedule(0, () => this.crash('process'));
    if (!this.enter((member) => member.stop(exit))) this.crash('process');
  }

  /** Whether its store has exactly these machines as voters, so that it would know them even after a power cut. */
  hasFlushedVoters(nodes: readonly SimNode[]): boolean {
    const { voters } = parseConfState(this.member?.inside.backend.flushedConfState);
    return voters.length === nodes.length && nodes.every(({ member }) => voters.includes(member?.memberId ?? 0n));
  }

  /** Ends the process, and gives the machine an empty volume. */
  loseVolume(): void {
    this.crash('process');
    if (this.#lastId !== null) this.lostIds.add(this.#lastId);
    this.rejoins = true;
    for (const name of this.disk.list('/')) this.disk.removeTree(`/${name}`);
    // Faults that wait for the next sync are meant for the member.
    this.disk.clearFaults();
    this.disk.fsyncDir('/');
  }

  /** Ends the process after `events` more of its events; 0 cancels. */
  crashAfterEvents(events: number, mode: CrashMode): void {
    this.#life?.endAfter(events, () => this.crash(mode));
  }

  /** Ends the process `events` events after it next opens its folder or begins to install a snapshot; 0 cancels. */
  crashWhenBusy(events: number, mode: CrashMode): void {
    this.#crashAtBusy = events === 0 ? null : { events, mode };
  }

  /** Calls `fn` once when it next opens its folder or begins to install a snapshot; null cancels. */
  whenBusy(fn: (() => void) | null): void {
    this.#whenBusy = fn;
  }

  /** Called when the node begins an operation that a planned crash should hit. */
  busy(): void {
    const then = this.#whenBusy;
    this.#whenBusy = null;
    then?.();
    const crash = this.#crashAtBusy;
    if (crash === null) return;
    this.#crashAtBusy = null;
    this.crashAfterEvents(crash.events, crash.mode);
  }

  /** Ends the process after the event in which it next acknowledges a write; null cancels. */
  crashWhenAnswers(mode: CrashMode | null): void {
    this.#crashAtAck = mode;
  }

  /** Called when the node has acknowledged a write. */
  answered(): void {
    const mode = this.#crashAtAck;
    if (mode === null) return;
    this.#crashAtAck = null;
    this.crashAfterEvents(1, mode);
  }

  pause(): void {
    this.#life?.pause();
  }

  resume(): void {
    if (this.paused) this.#resumedAt = this.#engine.now;
    this.#life?.resume();
  }

  /** Runs `fn` in the process, like an arriving request. @returns false if the process is down */
  enter(fn: (member: Member) => void): boolean {
    const { member } = this;
    if (member === null || this.#life === null) return false;
    this.#life.run(() => fn(member));
    return true;
  }
}
