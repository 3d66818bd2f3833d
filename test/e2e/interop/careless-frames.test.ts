/**
 * Sends drawn frames to etcd and to Keel, beside a watch on the same connection. etcd has one HTTP/2 server for plain TCP and
 * another for TLS. Wherever the watch survives on either, it survives on both ports of Keel.
 *
 * KEEL_FC_RUNS and KEEL_FC_SEED choose the sequences, and KEEL_TEST_PROGRAM names another build of Keel.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SecureContext } from 'node:tls';
import { createSecureContext } from 'node:tls';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Step } from '../../base/h2/support/careless-frames.js';
import { carelessSequence, headersOf, rangeCall, WATCH_ID } from '../../base/h2/support/careless-frames.js';
import { data, E, F, headers, message, PREFACE, ping, settings, settingsAck, T } from '../../base/h2/support/wire.js';
import { encode } from '../../support/clients/etcd-proto.js';
import { Cluster } from '../../support/servers/cluster.js';
import { until } from '../../support/time/until.js';
import { Authority } from '../../support/tls/certificates.js';
import { parameters } from '../../support/vitest/fc.js';
import { needs } from '../../support/vitest/tiers.js';
import { RawH2 } from '../attacks/support/raw-h2.js';

const KEY = Buffer.from('watched');
const LAST_CALL_ID = 100_001;
const LAST_PING = '00000000000000ff';
const SURVIVES = 'survives';
/** Sequences that run side by side, and share one put. */
const BATCH = 25;

/** A connection with a watch. */
class Watcher {
  readonly #link: RawH2;

  private constructor(link: RawH2) {
    this.#link = link;
  }

  /** Connects and creates the watch. It tries again if the handshake ran out of time, as it may on a busy machine. */
  static open(port: number, context?: SecureContext): Promise<Watcher> {
    const create = message(encode('WatchRequest', { create_request: { key: KEY } }));
    return until(async () => {
      const link = await RawH2.dial(port, context).catch(() => undefined);
      if (link === undefined) return false;
      link.write(PREFACE, settings(), settingsAck, headers(WATCH_ID, headersOf('Watch/Watch')), data(WATCH_ID, create));
      await until(() => link.closed || link.log.of(T.DATA, WATCH_ID).length > 0, 'the watch is created');
      return !link.closed && new Watcher(link);
    }, 'a connection that stays open');
  }

  /** Sends the steps and one more call, and waits until the server has read them. */
  async play(steps: readonly Step[]): Promise<void> {
    const link = this.#link;
    for (const { frames } of steps) {
      if (frames.length === 0) await sleep(20);
      else link.write(...frames);
    }
    // The steps may have closed the windows of streams.
    link.write(settings([4, 65_535]), ...rangeCall(LAST_CALL_ID), ping(LAST_PING));
    const isAcknowledged = () => link.log.of(T.PING).some(({ payload }) => payload.toString('hex') === LAST_PING);
    await until(() => this.#loss ?? isAcknowledged(), `an answer to the ping after: ${textOf(steps)}`);
  }

  /** Waits for the event with this value, or for the end of the watch, and closes the connection. */
  async fate(value: string, awaitsLastCall: boolean): Promise<string> {
    const { log } = this.#link;
    const hasEvent = () => Buffer.concat(log.of(T.DATA, WATCH_ID).map(({ payload }) => payload)).includes(value);
    const isServed = () => hasEvent() && (!awaitsLastCall || log.of(T.DATA, LAST_CALL_ID).length > 0);
    const fate = await until(
      () => this.#loss ?? (isServed() && SURVIVES),
      'the event, and the answer to the last call',
    );
    this.#link.destroy();
    return fate;
  }

  get #loss(): string | undefined {
    const { goaway, log, closed } = this.#link;
    if (goaway && goaway[0] !== E.NO_ERROR) return `GOAWAY ${goaway.join(' ')}`;
    if (log.of(T.RST_STREAM, WATCH_ID).length > 0) return 'RST_STREAM';
    if (log.of(T.HEADERS, WATCH_ID).some(({ flags }) => (flags & F.END_STREAM) !== 0)) return 'trailers';
    return closed ? 'closed' : undefined;
  }
}

const textOf = (steps: readonly Step[]): string => steps.map(({ text }) => text).join('; ');

describe("Keel's watch survives wherever that of etcd 3.7 does", needs('etcd-3.7'), () => {
  let authority: Authority;
  let etcd: Cluster;
  let keel: Cluster;
  let puts = 0;

  beforeAll(async () => {
    authority = Authority.make();
    const certificate = authority.issue('server', { commonName: 'server', hosts: ['127.0.0.1'] });
    etcd = await Cluster.start({ kind: 'etcd-3.7', size: 1, certificate });
    keel = await Cluster.start({ size: 1, certificate });
  });
  afterAll(async () => {
    await Promise.all([etcd?.dispose(), keel?.dispose()]);
    authority.remove();
  });

  /** Plays each sequence on both ports of a store. @returns what became of each watch */
  async function fatesOn(store: Cluster, sequences: readonly Step[][]): Promise<{ tcp: string; tls: string }[]> {
    const { name, clientPort, tlsEndpoint } = store.first;
    const played = async (steps: Step[], port: number, context?: SecureContext) => {
      const watcher = await Watcher.open(port, context);
      await watcher.play(steps);
      return watcher;
    };
    const tlsPort = Number(tlsEndpoint!.split(':')[1]);
    const context = createSecureContext({ ca: readFileSync(authority.caFile) });
    const pairs = await Promise.all(
      sequences.map((steps) => Promise.all([played(steps, clientPort), played(steps, tlsPort, context)])),
    );
    const value = `value ${puts++}.`;
    const put = await store
      .client(name)
      .call('KV/Put', 'PutRequest', 'PutResponse', { key: KEY, value: Buffer.from(value) }, 60_000);
    expect(put).toMatchObject({ ok: true });
    // Under TLS, etcd takes no more calls from a client that has sent GOAWAY.
    const fateOf = (watcher: Watcher) => watcher.fate(value, store === keel);
    return Promise.all(pairs.map(async ([tcp, tls]) => ({ tcp: await fateOf(tcp), tls: await fateOf(tls) })));
  }

  test('beside drawn sequences of careless frames', { timeout: 3_600_000 }, async () => {
    const sequences = fc.sample(carelessSequence, parameters({ runs: 500, seed: 1 }));
    const counts = { sequences: sequences.length, etcdOverTcp: 0, etcdOverTls: 0, etcdOverEither: 0 };
    const losses: string[] = [];
    for (let at = 0; at < sequences.length; at += BATCH) {
      const batch = sequences.slice(at, at + BATCH);
      const [theirs, ours] = await Promise.all([fatesOn(etcd, batch), fatesOn(keel, batch)]);
      for (const [i, { tcp, tls }] of theirs.entries()) {
        if (tcp === SURVIVES) counts.etcdOverTcp++;
        if (tls === SURVIVES) counts.etcdOverTls++;
        if (tcp !== SURVIVES && tls !== SURVIVES) continue;
        counts.etcdOverEither++;
        const lost = Object.entries(ours[i]!).filter(([, fate]) => fate !== SURVIVES);
        if (lost.length > 0) losses.push(`${textOf(batch[i]!)} => ${lost.map((one) => one.join(': ')).join(', ')}`);
      }
    }
    const summary = JSON.stringify({ ...counts, lostOnKeel: losses.length });
    console.log(summary);
    expect(losses.sort((a, b) => a.length - b.length).slice(0, 10), summary).toEqual([]);
    // The sequences test little unless etcd survives most of them, and not all.
    expect(counts.etcdOverEither).toBeGreaterThan(sequences.length / 2);
    expect(counts.etcdOverEither).toBeLessThan(sequences.length);
  });

  test('beside pings in a row, which only a port with TLS allows', async () => {
    const steps = [{ text: '20 pings', frames: Array.from({ length: 20 }, () => ping()) }];
    for (const store of [etcd, keel]) {
      expect(await fatesOn(store, [steps])).toEqual([{ tcp: expect.not.stringMatching(SURVIVES), tls: SURVIVES }]);
    }
  });
});
