import { abortable } from '../calls/iterators.js';
import { leaderOf, leadersOf } from '../concurrency/leaders.js';
import { Place, queuePrefix } from '../concurrency/queue-place.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { toBuffer } from '../messages/bytes.js';
import { Op } from '../messages/ops.js';
import { signalOnly } from '../messages/option-names.js';
import type { KeyValue } from '../messages/results.js';
import { hasCode } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Session } from './session.js';

const readCampaignOptions = signalOnly('campaign');
const readObserveOptions = signalOnly('observe');

/** Elects one leader among sessions. Its value, such as its address, is readable by all. */
export class Election {
  readonly #session: Session<BasicClient>;
  readonly #prefix: Buffer;
  #place: Place | null = null;

  constructor(session: Session<BasicClient>, name: Bytes) {
    this.#session = session;
    this.#prefix = queuePrefix(name);
  }

  /**
   * Resolves when this Election leads; if it leads already, only the value changes. An abort withdraws.
   * @throws KeelError ERR_SESSION_EXPIRED, ERR_CANCELED
   */
  async campaign(value: Bytes, options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    options = readCampaignOptions(options);
    try {
      if (this.#place?.header && this.#session.alive) return await this.proclaim(value);
    } catch (err) {
      if (!hasCode(err, 'ERR_ELECTION_NOT_LEADER')) throw err;
    }
    const place = new Place(this.#session, this.#prefix);
    try {
      await place.take({ value: toBuffer(value), signal: options.signal, onQueued: () => (this.#place = place) });
    } catch (err) {
      if (this.#place === place) this.#place = null;
      throw err;
    }
  }

  /** Changes the leader's value. @throws KeelError ERR_ELECTION_NOT_LEADER */
  async proclaim(value: Bytes): Promise<void> {
    const { client, lease } = this.#session;
    const place = this.#place;
    if (place === null) throw notLeader();
    const { succeeded } = await client.txn({
      compare: [place.isOurs()],
      success: [Op.put(place.key, value, { lease })],
    });
    if (succeeded) return;
    if (this.#place === place) await this.resign().catch(() => {});
    throw notLeader();
  }

  /** Gives up leadership, or the place in the queue. */
  async resign(): Promise<void> {
    const place = this.#place;
    this.#place = null;
    await place?.leave();
  }

  /** The leader's key and value; undefined if there is none. */
  async leader(): Promise<KeyValue | undefined> {
    return await leaderOf(this.#session.client, this.#prefix);
  }

  /** Yields the current leader, then each change of leader or value. It needs no living session. */
  observe(options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<KeyValue> {
    return abortable(
      'endless',
      () => readObserveOptions(options),
      (signal) => this.#leaders(signal),
    );
  }

  async *#leaders(signal: AbortSignal): AsyncGenerator<KeyValue> {
    for await (const leader of leadersOf(this.#session.client, this.#prefix, signal)) {
      if (leader !== undefined) yield leader;
    }
  }
}

function notLeader(): KeelError {
  return new KeelError('ERR_ELECTION_NOT_LEADER', 'election: not leader', { grpcCode: GrpcCode.FAILED_PRECONDITION });
}
