/** What the programs of the helpers' fault tests need of the world: the simulator, or a cluster of processes. */
import type * as ClientModule from '../../../src/client/index.js';

export type Api = typeof ClientModule;

/** The processes that run the programs. */
export const PROCESSES = ['c1', 'c2', 'c3'] as const;
export const PASSWORD = 'secret';

/** A process with a client. */
export interface Actor {
  readonly name: string;
  readonly client: ClientModule.KeelClient;
  /** Its wall clock in ms, which may differ from the stage's time. */
  wall(): number;
  /** Waits on the process's own timers, which stand still while it is paused. */
  sleep(ms: number): Promise<void>;
  /** Keeps the process busy, as execSync does, if a fault asks for that. Its timers and answers come afterwards. */
  maybeBlock(): Promise<void>;
  /** Whether the process was paused or busy at any time since then. */
  stalledSince(ms: number): boolean;
  /** Time since which no member can reach the process or answer it; Infinity if one can, or if that is not known. */
  cutOffSince(): number;
  /** Resets its connections. */
  reconnect(): void;
}

export interface Stage {
  readonly api: Api;
  /** Whether time is virtual, so that limits of time can be checked exactly. */
  readonly isSimulated: boolean;
  /** Of locks and registrations, in seconds. Real processes need more time on a busy machine. */
  readonly ttl: number;
  /** Counts the restores. Nothing is promised about the order of things on both sides of one. */
  readonly restores: number;
  /** In ms. */
  now(): number;
  sleep(ms: number): Promise<void>;
  /** @param user null for none */
  actor(name: string, user: string | null): Actor;
}

/** A broken promise of docs/reference/client-promises.md. */
export class Violation extends Error {
  readonly promise: string;
  /** The stage's time at which a check failed. */
  readonly atMs: number | undefined;

  constructor(promise: string, message: string, atMs?: number) {
    super(message);
    this.promise = promise;
    this.atMs = atMs;
  }
}
