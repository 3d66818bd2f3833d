import type { GoClient, GoCommand } from '../clients/go-client.js';
import { sleep } from '../servers/member-process.js';
import { until } from '../time/until.js';
import type { Layout } from './layouts.js';

/**
 * The fault lasts this long after `work` has begun. The calls are made in its first 4 s, so that the next election decides none of them.
 * The rest outlasts the member's request timeout of 7 s, and 100 quick attempts of a read.
 */
export const WORK_MS = 15_000;
const CALLS = 16;
const PAUSE_MS = 250;
const TIMEOUT_MS = 4000;
const WATCHES = 6;
const AFTER_THE_FAULT_MS = 30_000;

export interface Outcome {
  readonly failedCalls: number;
  /** Of the two reads that have time to outlast the fault. */
  readonly failedPatientReads: number;
  readonly lostWatches: number;
  readonly meanMs: number;
  readonly lockTurns: number;
}

/** What a Go program does before, during and after a fault. Its key must exist. */
export class Program {
  readonly #client: GoClient;
  readonly key: string;
  readonly #work: Layout['work'];
  readonly #watches: string[][] = [];

  constructor(client: GoClient, key: string, work: Layout['work']) {
    this.#client = client;
    this.key = key;
    this.#work = work;
  }

  async prepare(): Promise<void> {
    await this.#client.connected();
    for (let i = 0; i < WATCHES; i++) {
      // With two endpoints, each login would go to one member and each watch to the other. This read changes the order.
      if (i === WATCHES / 2) await this.#client.run({ op: 'get', key: this.key });
      this.#watches.push(await this.#client.run({ op: 'watch', key: this.key }));
    }
  }

  /** Call it during the fault. @param ended settles once the fault is over and the key has the value `last` */
  async work(ended: Promise<void>): Promise<Outcome> {
    const { key } = this;
    const patient = [0, 50_000].map((timeoutMs) => this.#client.start({ op: 'get', key: `${key}/patient`, timeoutMs }));
    const lock = { op: 'lock', key: `${key}/lock`, timeoutMs: WORK_MS } as const;
    const lockers = this.#work === 'locks' ? [lock, lock].map((command) => this.#client.start(command)) : [];
    const pending: Promise<{ isOk: boolean; ms: number }>[] = [];
    for (let i = 0; i < (this.#work === 'quiet' ? 2 : CALLS); i++) {
      const put: GoCommand = { op: 'put', key: `${key}/${i}` };
      pending.push(this.#timed(i % 2 === 0 ? put : { op: i % 4 === 1 ? 'get' : 'replay', key }));
      await sleep(PAUSE_MS);
    }
    const calls = await Promise.all(pending);
    await ended;
    const isAlive = (results: string[]): boolean => results.includes('last');
    const hasAnswer = (results: string[]): boolean => results.some((result) => !['created', 'first'].includes(result));
    const end = performance.now() + AFTER_THE_FAULT_MS;
    await until(() => [...patient, ...this.#watches].every(hasAnswer) || performance.now() > end);
    return {
      failedCalls: calls.filter(({ isOk }) => !isOk).length,
      failedPatientReads: patient.filter(([result]) => result !== 'ok').length,
      lostWatches: this.#watches.filter((results) => !isAlive(results)).length,
      meanMs: Math.round(calls.reduce((sum, { ms }) => sum + ms, 0) / calls.length),
      lockTurns: lockers.flat().filter((result) => result === 'turn').length,
    };
  }

  async #timed(command: GoCommand): Promise<{ isOk: boolean; ms: number }> {
    const start = performance.now();
    const [result] = await this.#client.run({ ...command, timeoutMs: TIMEOUT_MS });
    return { isOk: result === 'ok', ms: performance.now() - start };
  }
}
