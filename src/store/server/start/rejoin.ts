import type { Env, TimerHandle } from '../../../base/util/env.js';
import { hex, parseHex } from '../../../base/util/hex.js';
import type { Logger } from '../../../base/util/log.js';
import type { PeerAnswer, WaitingHandlers } from '../../peer/index.js';
import { ANONYMOUS, ask, WaitingPort } from '../../peer/index.js';
import type { MemberConfig } from '../config.js';
import { ConfigError, joinTimeoutMs, requestTimeoutMs } from '../config.js';
import { clusterIdOf, memberIdOf, rejoinIdOf } from '../ids.js';
import type { MembersAnswer } from '../replication/peer-request-shapes.js';
import { flawOfRequest, isMembersAnswer } from '../replication/peer-request-shapes.js';
import { urlsKey } from '../requests/peer-urls.js';
import { ID_USED } from '../requests/rejoins.js';
import { incompatible } from './join.js';

/** Identity that an empty data directory gets. */
export interface Place {
  readonly nodeId: bigint;
  readonly clusterId: bigint;
  /** For a member that founds a new cluster, the highest term of the other founders; null for one that joins. */
  readonly foundingTerm: number | null;
}

/** Time for which a member listens before it may found a cluster, ms. Members of a live one dial it twice a second. */
const LISTEN_MS = 2000;
/** Pause between two questions to one peer, ms. */
const POLL_MS = 200;
/** Interval between log lines that say what the member waits for, ms. */
const REPORT_MS = 10_000;
/** Maximum number of peers that are asked beyond those of --initial-cluster. */
const LEARNED_MAX = 16;

type Listed = MembersAnswer['members'][number];

interface Peer {
  readonly urls: readonly string[];
  /** Its last answer, until that is too old. */
  answer: MembersAnswer | null;
  answeredAt: number;
  /** Why its last question got no answer. */
  error: string;
}

/**
 * --auto-rejoin, on the side of a member with an empty data directory: finds out whether it founds a new cluster, was added to
 * one, or has lost its data and needs a new id (DESIGN.md, "A lost data directory"). It waits for as long as that is unclear,
 * and writes nothing, so after a crash it simply begins again.
 */
export class Rejoin implements WaitingHandlers {
  readonly #env: Env;
  readonly #config: MemberConfig;
  readonly #log: Logger;
  readonly #port: WaitingPort;
  readonly #done: (err: Error | null, place: Place | null) => void;
  /** Own peer URLs, as urlsKey: those of the flag, and those of --initial-cluster. */
  readonly #own: ReadonlySet<string>;
  /** Ids that --initial-cluster gives to this member, to all members, and to their cluster. */
  readonly #founding: { readonly nodeId: bigint; readonly ids: readonly bigint[]; readonly clusterId: bigint };
  readonly #peers = new Map<string, Peer>();
  readonly #timers = new Set<TimerHandle>();
  /** Ids that this process never takes, because they have run before or the leader may be removing them. */
  readonly #givenUp = new Set<string>();
  /** Makes the new id, which therefore belongs to this process alone. */
  #nonce: number;
  #hasListened = false;
  /** Whether there was any sign that the cluster has had a leader. It stays set when the witness disappears. */
  #clusterExists = false;
  #isFounder = false;
  #isAsking = false;
  #refusal = '';
  #isOver = false;

  constructor(env: Env, config: MemberConfig, done: (err: Error | null, place: Place | null) => void) {
    this.#env = env;
    this.#config = config;
    this.#done = done;
    this.#log = env.log.with({ caller: 'store/server/start/rejoin.ts' });
    this.#port = new WaitingPort(env, this);
    this.#nonce = env.rng.u32();
    const { initialCluster, initialClusterToken: token, advertisePeerUrls } = config;
    const listed = initialCluster.find(({ name }) => name === config.name)?.peerUrls ?? advertisePeerUrls;
    this.#own = new Set([urlsKey(listed), urlsKey(advertisePeerUrls)]);
    const ids = initialCluster.map(({ peerUrls }) => memberIdOf(peerUrls, token));
    this.#founding = { nodeId: memberIdOf(listed, token), ids, clusterId: clusterIdOf(ids) };
  }

  /** @param addresses of the peer port, host:port */
  start(addresses: readonly string[]): void {
    this.#log.info('the data directory is empty; asking the other members whether the cluster exists');
    this.#port.listen(addresses, (err) => {
      if (err !== null) return this.#finish(err, null);
      for (const { peerUrls } of this.#config.initialCluster) this.#watch(peerUrls);
      this.#after(LISTEN_MS, () => {
        this.#hasListened = true;
        this.#decide();
      });
      this.#after(2 * LISTEN_MS, () => this.#report());
    });
  }

  onRequest(kind: string, body: unknown, reply: PeerAnswer): void {
    const flaw = flawOfRequest(kind, body);
    if (flaw !== null) return reply({ code: 'ERR_BAD_REQUEST', message: flaw }, null);
    if (kind === 'give-up-id') return this.#giveUp(body as { clusterId: string; id: string }, reply);
    if (kind !== 'members') return reply({ code: 'ERR_STOPPED', message: 'this member has no data yet' }, null);
    const rejoin = { isFresh: this.#mayFound(), term: 0, isLeader: false };
    const clusterId = hex(this.#founding.clusterId);
    reply(null, { clusterId, clusterVersion: null, members: [], rejoin } satisfies MembersAnswer);
  }

  /** Members that were added after the first start are in no --initial-cluster, but they dial this one. */
  onDialed({ clusterId, from, peerUrls }: Parameters<WaitingHandlers['onDialed']>[0]): void {
    if (clusterId !== this.#founding.clusterId || this.#founding.ids.includes(from)) return;
    this.#clusterExists = true;
    this.#watch(peerUrls);
  }

  #giveUp({ clusterId, id }: { clusterId: string; id: string }, reply: PeerAnswer): void {
    const answers = this.#answers().filter((answer) => answer.clusterId === clusterId);
    if (!this.#isAsking || answers.length === 0 || this.#isNewId(id)) {
      return reply({ code: 'ERR_BAD_REQUEST', message: 'this member has not asked for a new id' }, null);
    }
    this.#givenUp.add(id);
    reply(null, this.#nonce);
  }

  #watch(urls: readonly string[]): void {
    const key = urlsKey(urls);
    if (urls.length === 0 || this.#own.has(key) || this.#peers.has(key)) return;
    if (this.#peers.size >= this.#config.initialCluster.length + LEARNED_MAX) return;
    const peer: Peer = { urls, answer: null, answeredAt: 0, error: 'no answer yet' };
    this.#peers.set(key, peer);
    this.#poll(peer);
  }

  #poll(peer: Peer): void {
    const question = { kind: 'members', body: {}, timeoutMs: joinTimeoutMs(this.#config) };
    ask(this.#env, ANONYMOUS, peer.urls, question, (err, body) => {
      if (this.#isOver) return;
      this.#after(POLL_MS, () => this.#poll(peer));
      if (err !== null || !isMembersAnswer(body)) peer.error = err?.message ?? 'malformed answer';
      else if (!this.#isOurs(body)) {
        peer.error = `it is of cluster ${body.clusterId}; give all members the same --initial-cluster and --initial-cluster-token`;
      } else this.#heard(peer, body);
    });
  }

  /** An address may have passed to a member of another cluster. Ours has another id if it was restored, or has grown. */
  #isOurs({ clusterId, members, rejoin }: MembersAnswer): boolean {
    if (clusterId === hex(this.#founding.clusterId)) return true;
    if (rejoin?.isFresh === true) return false;
    const known = [...this.#own, ...this.#config.initialCluster.map(({ peerUrls }) => urlsKey(peerUrls))];
    return members.some(({ peerUrls }) => known.includes(urlsKey(peerUrls)));
  }

  #heard(peer: Peer, answer: MembersAnswer): void {
    const why = incompatible(answer.clusterVersion);
    if (why !== null) return this.#finish(new ConfigError(`incompatible with current running cluster: ${why}`), null);
    peer.answer = answer;
    peer.answeredAt = this.#env.clock.now();
    peer.error = 'no answer';
    const { members, rejoin } = answer;
    if (members.some(hasRun) || (members.length > 0 && rejoin?.isFresh === false)) this.#clusterExists = true;
    const own = this.#ownIn(answer);
    if (own !== undefined && hasRun(own)) this.#givenUp.add(own.id);
    for (const { peerUrls } of members) this.#watch(peerUrls);
    this.#decide();
  }

  #decide(): void {
    if (this.#isFounder) return;
    const answers = this.#answers();
    const { nodeId, clusterId } = this.#founding;
    const term = Math.max(1, ...answers.map(({ rejoin }) => rejoin?.term ?? 0));
    const founder = { nodeId, clusterId, foundingTerm: term };
    const isFresh = ({ answer }: Peer): boolean => answer?.rejoin?.isFresh === true;
    if (this.#mayFound() && [...this.#peers.values()].every(isFresh)) {
      this.#isFounder = true;
      // The others need time to see the same. One that finds a leader instead has to take a new id.
      return this.#after(3 * POLL_MS, () => this.#finish(null, founder));
    }

    const leader = [...this.#peers.values()].find(({ answer }) => answer?.rejoin?.isLeader === true);
    for (const answer of answers) {
      const own = this.#ownIn(answer);
      if (own === undefined || this.#givenUp.has(own.id)) continue;
      const isCurrent = leader === undefined || answer === leader.answer;
      if (!this.#isNewId(own.id) && !(isCurrent && this.#isUnused(own, answer, answers))) continue;
      const place = { nodeId: parseHex(own.id) as bigint, clusterId: parseHex(answer.clusterId) as bigint };
      const founds =
        place.nodeId === nodeId && place.clusterId === clusterId && this.#config.initialClusterState === 'new';
      return this.#finish(null, founds ? founder : { ...place, foundingTerm: null });
    }
    // A member that was added by hand should keep its id, so the other members get some time to confirm it.
    const own = leader?.answer ? this.#ownIn(leader.answer) : undefined;
    if (leader !== undefined && (this.#hasListened || own?.name !== '')) this.#askForId(leader);
  }

  #mayFound(): boolean {
    return this.#config.initialClusterState === 'new' && this.#hasListened && !this.#clusterExists;
  }

  /**
   * Whether a listed id may be taken as without the flag: an operator has added it, or its cluster has members that cannot
   * replace it. Every other member must confirm that the id has never run.
   */
  #isUnused(own: Listed, { members }: MembersAnswer, answers: readonly MembersAnswer[]): boolean {
    const id = parseHex(own.id) as bigint;
    // The low half of an id that was made for an earlier process is its nonce.
    if (isIdOf(own, Number(id & 0xffff_ffffn))) return false;
    const wasAdded = own.name === '' && id !== this.#founding.nodeId;
    if (!wasAdded && answers.every(({ rejoin }) => rejoin !== undefined)) return false;
    if (answers.some((answer) => (this.#ownIn(answer) ?? own).id !== own.id)) return false;
    const witnesses = members.filter((member) => member !== own && !(wasAdded && member.name === ''));
    return witnesses.every(({ peerUrls }) => this.#peers.get(urlsKey(peerUrls))?.answer);
  }

  #askForId(leader: Peer): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const peerUrls = (leader.answer && this.#ownIn(leader.answer))?.peerUrls ?? this.#config.advertisePeerUrls;
    const question = { kind: 'rejoin', body: { peerUrls }, timeoutMs: 2 * requestTimeoutMs(this.#config) };
    ask(this.#env, ANONYMOUS, leader.urls, question, (err) => {
      if (this.#isOver) return;
      if (err?.code === ID_USED) this.#nonce = this.#env.rng.u32();
      this.#refusal = err?.message ?? '';
      this.#after(1000, () => {
        this.#isAsking = false;
      });
    });
  }

  /** Returns the answers that are recent, and forgets the others. */
  #answers(): MembersAnswer[] {
    const oldest = this.#env.clock.now() - joinTimeoutMs(this.#config);
    return [...this.#peers.values()].flatMap((peer) => {
      if (peer.answeredAt < oldest) peer.answer = null;
      return peer.answer ?? [];
    });
  }

  #ownIn({ members }: MembersAnswer): Listed | undefined {
    return members.find(({ peerUrls }) => this.#own.has(urlsKey(peerUrls)));
  }

  #isNewId(id: string): boolean {
    return [...this.#own].some((key) => isIdOf({ id, peerUrls: key.split(',') }, this.#nonce));
  }

  #report(): void {
    this.#after(REPORT_MS, () => this.#report());
    const answers = this.#answers();
    const silent = [...this.#peers.values()].filter(({ answer }) => answer === null);
    this.#log.warn('the data directory is empty, and this member waits', {
      reason: this.#reason(answers),
      unreachable: silent.map(({ urls, error }) => `${urls.join()}: ${error}`),
    });
  }

  #reason(answers: readonly MembersAnswer[]): string {
    if (answers.some(({ rejoin }) => rejoin?.isLeader === true))
      return this.#refusal || 'it has asked the leader for a new id';
    if (this.#mayFound()) return 'a new cluster starts when all members of --initial-cluster answer, and none has data';
    if (answers.some(({ rejoin }) => rejoin === undefined)) {
      return 'not all members run Keel with --auto-rejoin; give them the flag, or remove this member and add it again (keelctl member remove, member add)';
    }
    return 'it can only rejoin a cluster that has a leader; if most members have lost their data, see "The quorum is lost" in the runbook';
  }

  #after(ms: number, fn: () => void): void {
    const timer = this.#env.timers.set(ms, () => {
      this.#timers.delete(timer);
      fn();
    });
    this.#timers.add(timer);
  }

  #finish(err: Error | null, place: Place | null): void {
    this.#isOver = true;
    for (const timer of this.#timers) this.#env.timers.clear(timer);
    this.#port.close();
    if (place !== null) {
      const what = place.foundingTerm === null ? 'joining the cluster' : 'starting as a member of a new cluster';
      this.#log.info(what, { 'local-member-id': hex(place.nodeId), 'cluster-id': hex(place.clusterId) });
    }
    this.#done(err, place);
  }
}

/** A member publishes its client URLs at its first start. */
function hasRun({ clientUrls }: Listed): boolean {
  return clientUrls.length > 0;
}

function isIdOf({ id, peerUrls }: Pick<Listed, 'id' | 'peerUrls'>, nonce: number): boolean {
  return [true, false].some((isVoter) => id === hex(rejoinIdOf(peerUrls, nonce, isVoter)));
}
