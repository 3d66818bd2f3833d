import type { RawClient } from '../../../support/clients/raw-client.js';
import { must, valueOfWrite } from '../load.js';
import type { Outcome, RequestKind } from './judge.js';

const SEND_EVERY_MS = 250;
/** Longer than the slowest sync, and than the time after which a member gives up a request. */
const CALL_TIMEOUT_MS = 10_000;
const LEASE = '1';
const LEASE_TTL_US = 5_000_000;
const LEASED_KEY = 'pair/leased';
const keyOfWrite = (n: number): string => `pair/${n}`;
/** All keys that the clients write. */
const KEYS = { key: 'pair/', rangeEnd: 'pair0' };

/**
 * Sends each kind of request on each connection, whether or not earlier ones were answered. With one connection for
 * each member, a request therefore succeeds whenever a client with the best possible failover would succeed.
 */
export class Clients {
  /** The times of successful responses, by `performance.now()`. */
  readonly responses: Outcome['responses'] = {
    writes: [],
    'linearizable reads': [],
    'lease renewals': [],
    'watch events': [],
  };
  readonly #connections: readonly RawClient[];
  readonly #watching = new Set<RawClient>();
  readonly #acked: number[] = [];
  #sent = 0;
  #watchedRevision = 0;
  #isWriting = true;

  constructor(connections: readonly RawClient[]) {
    this.#connections = connections;
  }

  /** The requests go on until the process ends. */
  async start(): Promise<void> {
    const first = this.#connections[0]!;
    await must(first, { kind: 'grant', lease: LEASE, ttl: LEASE_TTL_US });
    await must(first, { kind: 'put', key: LEASED_KEY, value: '', lease: LEASE, prev: false });
    setInterval(() => {
      for (const connection of this.#connections) {
        if (this.#isWriting) void this.#write(connection);
        void this.#read(connection);
        void this.#renew(connection);
        if (!this.#watching.has(connection)) this.#watch(connection);
      }
    }, SEND_EVERY_MS);
  }

  stopWriting(): void {
    this.#isWriting = false;
  }

  /**
   * Makes a linearizable read, which must show every write that was acknowledged before it.
   * @returns undefined if the read fails
   */
  async check(member: RawClient): Promise<Pick<Outcome, 'keptLease' | 'writesLost'> | undefined> {
    const acked = [...this.#acked];
    const result = await member.run({ kind: 'range', ...KEYS, revision: 0, serializable: false }, 3000);
    if (!result.ok || result.value.kind !== 'range') return undefined;
    const stored = new Map(result.value.kvs.map(({ key, value }) => [key, value]));
    return {
      keptLease: stored.has(LEASED_KEY),
      writesLost: acked.filter((n) => stored.get(keyOfWrite(n)) !== valueOfWrite(n)).length,
    };
  }

  #record(kind: RequestKind): void {
    this.responses[kind].push(performance.now());
  }

  async #write(connection: RawClient): Promise<void> {
    const n = this.#sent++;
    const put = { key: keyOfWrite(n), value: valueOfWrite(n), lease: '0', prev: false };
    if (!(await connection.run({ kind: 'put', ...put }, CALL_TIMEOUT_MS)).ok) return;
    this.#acked.push(n);
    this.#record('writes');
  }

  async #read(connection: RawClient): Promise<void> {
    const range = { key: LEASED_KEY, rangeEnd: '', revision: 0, serializable: false };
    if ((await connection.run({ kind: 'range', ...range }, CALL_TIMEOUT_MS)).ok) this.#record('linearizable reads');
  }

  /** The response that the lease has expired is a response too. The loss of the lease is a finding of its own. */
  async #renew(connection: RawClient): Promise<void> {
    if ((await connection.keepAlive(LEASE, CALL_TIMEOUT_MS)).ok) this.#record('lease renewals');
  }

  #watch(connection: RawClient): void {
    this.#watching.add(connection);
    const ended = () => void this.#watching.delete(connection);
    connection.watch(
      { ...KEYS, startRevision: this.#watchedRevision + 1 },
      {
        batch: (_, events) => {
          const revision = events.at(-1)?.kv.mod ?? 0;
          if (revision <= this.#watchedRevision) return;
          this.#watchedRevision = revision;
          this.#record('watch events');
        },
        canceled: ended,
        end: ended,
      },
    );
  }
}
