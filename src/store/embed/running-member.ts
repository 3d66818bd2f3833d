import { setTimeout as sleep } from 'node:timers/promises';
import { LostFiles } from '../../base/env/disk/lost-files.js';
import { AuditFile } from '../../base/env/logs/audit-file.js';
import type { Rotation } from '../../base/env/logs/rotating-file.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import type { Connection, Dialer } from '../../client/index.js';
import { observeCollections } from '../gateway/index.js';
import type { Member } from '../server/index.js';
import { ConfigError } from '../server/index.js';
import type { SharedParts } from './client-service.js';
import { ClientService } from './client-service.js';
import type { OpenedMember } from './open-member.js';
import { moved } from './start-options.js';

/** Member that runs in this process. */
export interface RunningMember {
  /** URLs with the ports that were bound, as `http://127.0.0.1:2379`. */
  readonly clientUrls: readonly string[];
  readonly clientHttpUrls: readonly string[];
  readonly metricsUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** The member itself, for requests without a network. Its interface may change between versions. It is another object after a reopening. */
  readonly member: Member;
  /**
   * Connections without a socket, for clients in this process:
   * `new KeelClient({ endpoints: 'local', dialer: keel.dialer })`.
   */
  readonly dialer: Dialer;
  /** Resolves when the member has found a leader and serves clients. Rejects if it is stopped before. */
  readonly ready: Promise<void>;
  /** Resolves when the member was stopped, or removed from its cluster. */
  readonly ended: Promise<void>;
  /** Responds to requests in flight, ends streams with Unavailable, transfers leadership, and stops the member. Idempotent. */
  stop(): Promise<void>;
  /** Stops the member at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Interval at which a member looks whether its lost files are back, ms. It doubles after each reopening that has failed. */
const LOOK_MS = 500;
const LOOK_MS_MAX = 16_000;

interface Bound extends Omit<SharedParts, 'auditFile'> {
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
}

const NOT_ITS_OWN =
  'the member stays stopped, because a file at its path is not as the member has left it; ' +
  'check that the directory holds the right data, and restart the member';

type Reopen = (lost: LostFiles) => Promise<OpenedMember>;

/** Owns the client ports from the start to the stop. The member behind them is replaced if it has lost its files, and they come back. */
export class Running implements RunningMember {
  readonly clientUrls: readonly string[];
  readonly clientHttpUrls: readonly string[];
  readonly metricsUrls: readonly string[];
  readonly peerUrls: readonly string[];
  member: Member;
  readonly dialer: Dialer;
  readonly ready: Promise<void>;
  readonly ended: Promise<void>;
  readonly #shared: SharedParts;
  readonly #reopen: Reopen;
  readonly #log: Logger;
  readonly #stopRequest = new AbortController();
  #service: ClientService;
  /** Null unless the member has ever lost its files. */
  #reopening: Promise<unknown> | null = null;
  #stopping: Promise<void> | null = null;
  #end!: () => void;
  #beReady!: () => void;
  #failReady!: (err: Error) => void;

  constructor(opened: OpenedMember, bound: Bound, reopen: Reopen) {
    const { ports, options } = bound;
    this.#reopen = reopen;
    this.#log = opened.env.log.with({ caller: 'store/embed/running-member.ts' });
    this.member = opened.member;
    this.clientUrls = bound.clientUrls;
    this.clientHttpUrls = ports.filter(({ serves }) => serves === 'http').map(({ url }) => url);
    this.metricsUrls = ports.filter(({ serves }) => serves === 'metrics').map(({ url }) => url);
    this.peerUrls = bound.peerUrls;
    const { auditLogPath = moved.auditLogPath, auditLogRotation = null } = options;
    const auditFile = auditLogPath === '' ? null : openAuditFile(auditLogPath, auditLogRotation, opened.env.log);
    this.#shared = { ...bound, auditFile };
    this.#service = new ClientService(opened, this.#shared);
    const connection: Connection = {
      unary: (...call) => this.#service.dialer.unary(...call),
      stream: (...call) => this.#service.dialer.stream(...call),
      close: () => {},
    };
    this.dialer = { dial: () => connection };
    const stopObserving = observeCollections();
    this.ended = new Promise((resolve) => {
      this.#end = () => {
        stopObserving();
        resolve();
      };
    });
    this.ready = new Promise((resolve, reject) => {
      this.#beReady = resolve;
      this.#failReady = reject;
    });
    // Prevents an unhandled rejection if nobody waits for `ready`.
    this.ready.catch(() => {});
    // Start the lobby only after two election timeouts. Most members are ready by then, and their clients never notice the lobby.
    this.#startService(2 * this.member.config.electionMs);
  }

  #startService(lobbyAfterMs: number): void {
    const service = this.#service;
    const { env, member } = service.opened;
    member.onEnded = () => {
      this.stop().catch((err: Error) => this.#log.error('failed to stop', { error: err.message }));
    };
    env.onPathLost = () => {
      this.#reopening = Promise.all([this.#reopening, this.#reopenWhenBack(service)]);
    };
    service.start(lobbyAfterMs, this.#beReady);
  }

  /** The halted service keeps the ports until the new member is open, so that probes get their responses whatever fails. */
  async #reopenWhenBack(halted: ClientService): Promise<void> {
    const { env, member } = halted.opened;
    await new Promise<void>((done) => member.stop(done));
    const opened = await this.#openWhenBack(new LostFiles(env.disk.guard));
    if (opened === null) return;
    this.#log.info('the data directory is back at its path, and the member has opened it again');
    opened.member.memory.measure = member.memory.measure;
    this.member = opened.member;
    this.#service = new ClientService(opened, this.#shared);
    if (!this.#stopRequest.signal.aborted) this.#startService(0);
    await halted.stop();
    await new Promise<void>((done) => env.close(done));
  }

  /** @returns null if the member is stopped before its files are back */
  async #openWhenBack(lost: LostFiles): Promise<OpenedMember | null> {
    const { signal } = this.#stopRequest;
    let waitMs = LOOK_MS;
    let hasWarned = false;
    while (await sleep(waitMs, true, { signal }).catch(() => false)) {
      const absence = await lost.findAbsence();
      const isDifferent = absence?.is === 'different';
      if (isDifferent && !hasWarned) this.#log.warn(NOT_ITS_OWN, { path: absence.path });
      hasWarned = isDifferent;
      if (absence !== null) {
        waitMs = LOOK_MS;
        continue;
      }
      try {
        return await this.#reopen(lost);
      } catch (err) {
        const error = (err as Error).message;
        this.#log.error('the data directory was back, but the member cannot open it; it will try again', { error });
        waitMs = Math.min(2 * waitMs, LOOK_MS_MAX);
      }
    }
    return null;
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(): Promise<void> {
    const { ports, auditFile, tracer, expiries } = this.#shared;
    this.#failReady(new Error('the member was stopped before it was ready'));
    this.#stopRequest.abort();
    for (const { port } of ports) port.stopAccepting();
    if (this.#reopening !== null) await this.#reopening;
    await this.#service.stop();
    for (const { port } of ports) port.destroy();
    await auditFile?.close();
    await tracer?.close();
    await new Promise<void>((done) => this.#service.opened.env.close(done));
    expiries.close();
    this.#end();
  }
}

function openAuditFile(path: string, rotation: Rotation | null, log: Logger): AuditFile {
  try {
    return new AuditFile(path, rotation, log);
  } catch (err) {
    throw new ConfigError(`--audit-log-path=${path}: the file cannot be opened: ${(err as Error).message}`);
  }
}
