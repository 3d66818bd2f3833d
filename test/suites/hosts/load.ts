import { randomBytes } from 'node:crypto';
import type { Op, Response } from '../../../src/sim/history/index.js';
import { LoadConnection } from '../../../src/tools/bench/connection.js';
import type { RawClient } from '../../support/clients/raw-client.js';
import { driveClosed, newCall } from '../../support/load/drive.js';
import { PUT, putMessage, RANGE, rangeMessage } from '../../support/load/requests.js';
import type { Cluster, Member } from '../../support/servers/cluster.js';
import { clientAddress, hostOf } from './network.js';

const WRITE_EVERY_MS = 20;
const LEASES = 5;
const LEASE_TTL_US = 5_000_000;
/** Interval between two renewals. The leases take turns, so each is renewed twice a second. */
const RENEW_EVERY_MS = 100;
const RENEWAL_TIMEOUT_MS = 1000;
const CALL_TIMEOUT_MS = 30_000;

/**
 * Steady writes and lease renewals at one member. Both are sent on time, whether or not earlier ones were answered:
 * a client that waited for its lost request would measure its own time-out.
 */
export class Load {
  renewals = 0;
  failedRenewals = 0;
  /** Numbers of the acknowledged writes. Each has a key of its own. */
  readonly acked: number[] = [];
  readonly #cluster: Cluster;
  readonly #member: Member;
  readonly #round: number;
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #pending: Promise<void>[] = [];
  readonly #connection: LoadConnection;
  #sent = 0;
  #lastAckAt = 0;
  #pauseMs = 0;

  constructor(cluster: Cluster, member: Member, round: number) {
    this.#cluster = cluster;
    this.#member = member;
    this.#round = round;
    this.#connection = new LoadConnection(clientAddress(hostOf(member)), member.clientPort);
  }

  async start(writesPerSecond: number): Promise<void> {
    const leases = Array.from({ length: LEASES }, (_, i) => String(1 + this.#round * LEASES + i));
    await Promise.all(
      leases.map(async (lease) => {
        await must(this.#client, { kind: 'grant', lease, ttl: LEASE_TTL_US });
        await must(this.#client, { kind: 'put', key: `lease/${this.#round}/${lease}`, value: '', lease, prev: false });
      }),
    );
    const renew = async (): Promise<void> => {
      const result = await this.#client.keepAlive(leases[this.renewals++ % LEASES]!, RENEWAL_TIMEOUT_MS);
      if (!result.ok || (result.value.kind === 'lease' && result.value.ttl <= 0)) this.failedRenewals++;
    };
    this.#timers.push(setInterval(() => this.#pending.push(renew()), RENEW_EVERY_MS));

    this.#connection.onEnd = ({ failed, tag }) => {
      if (failed) return;
      this.acked.push(tag);
      this.#pauseMs = Math.max(this.#pauseMs, performance.now() - this.#lastAckAt);
      this.#lastAckAt = performance.now();
    };
    const began = (this.#lastAckAt = performance.now());
    const write = (): void => {
      const due = Math.round(((performance.now() - began) * writesPerSecond) / 1000);
      for (; this.#sent < due; this.#sent++) {
        const message = putMessage(Buffer.from(this.#key(this.#sent)), Buffer.from(valueOfWrite(this.#sent)));
        this.#connection.call(PUT, message, { ...newCall(), tag: this.#sent });
      }
    };
    this.#timers.push(setInterval(write, WRITE_EVERY_MS));
  }

  /** @returns a condition that holds once a write sent from now on is acknowledged */
  nextWrite(): () => boolean {
    const first = this.#sent;
    return () => (this.acked.at(-1) ?? -1) >= first;
  }

  /** Forgets the wait for the first answers, which is no pause. */
  resetPause(): void {
    this.#pauseMs = 0;
  }

  /** @returns the longest time between two acknowledgements, ms */
  async stop(): Promise<number> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#connection.close();
    await Promise.all(this.#pending);
    return this.#pauseMs;
  }

  async leasesLost(): Promise<number> {
    return LEASES - (await read(this.#client, `lease/${this.#round}`)).size;
  }

  get #client(): RawClient {
    return this.#cluster.client(this.#member.name);
  }

  /** @returns how many acknowledged writes the member does not have */
  async missingAt(member: Member): Promise<number> {
    const stored = await read(this.#cluster.client(member.name), `write/${this.#round}`);
    return this.acked.filter((n) => stored.get(this.#key(n)) !== valueOfWrite(n)).length;
  }

  #key(n: number): string {
    return `write/${this.#round}/${n}`;
  }
}

export const valueOfWrite = (n: number): string => String(n).padEnd(256, '.');

export async function must(client: RawClient, op: Op): Promise<Response> {
  const result = await client.run(op, CALL_TIMEOUT_MS);
  if (!result.ok) throw new Error(`${op.kind} at ${client.endpoint} failed: ${result.error.message}`);
  return result.value;
}

/** @returns the keys below `folder/` in the member's own store */
async function read(client: RawClient, folder: string): Promise<Map<string, string>> {
  const range = { key: `${folder}/`, rangeEnd: `${folder}0`, revision: 0, serializable: true };
  const response = await must(client, { kind: 'range', ...range });
  return new Map(response.kind === 'range' ? response.kvs.map(({ key, value }) => [key, value]) : []);
}

/** Writes so many megabytes of values that do not compress. */
export async function fill(member: Member, megabytes: number, valueBytes: number): Promise<void> {
  const count = (megabytes * 1e6) / valueBytes;
  const put = (n: number) => ({ path: PUT, message: putMessage(Buffer.from(`fill/${n}`), randomBytes(valueBytes)) });
  // The driver runs a little past its count, and both kinds must get the same amount.
  const idle = { path: RANGE, message: rangeMessage(Buffer.from('absent'), Buffer.alloc(0), true) };
  const { failed } = await driveClosed({
    host: clientAddress(hostOf(member)),
    port: member.clientPort,
    connections: 1,
    streams: 16,
    durationMs: 0,
    atLeast: count,
    next: (n) => (n < count ? put(n) : idle),
  });
  if (failed > 0) throw new Error(`${failed} puts of the fill failed`);
}
