import { hex } from '../../../base/util/bytes/hex.js';
import type { Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import type { MembersResponse, PeerResponder, RequestOf, WaitingHandlers } from '../../peer/index.js';
import {
  ANONYMOUS,
  ask,
  hasTls,
  isGiven,
  isMembersResponse,
  requestError,
  WaitingPort,
  withoutTls,
} from '../../peer/index.js';
import type { InitialMember } from '../config.js';
import { joinTimeoutMs, requestTimeoutMs } from '../config.js';
import { rejoinIdsOf } from '../ids.js';
import { READ_MS } from '../reconcile/members-file.js';
import { ID_USED } from '../reconcile/reconciler.js';
import { trustsPlaintext } from '../reconcile/tls-change.js';
import { findSameUrls, urlsKey } from '../requests/peer-urls.js';
import { BackupSurvey } from './backup-survey.js';
import type { DiscoveryState, Flags, Peer } from './facts.js';
import { foundingOf, hasRun, listedUrls, offeredVolume, restoreDigest } from './identity.js';
import { listFlag } from './listed.js';
import { SourceViewer } from './source-views.js';
import { Witnesses } from './witnesses.js';

/** Time for which a member listens before it may found a cluster, ms. Members of a live cluster dial it twice a second. */
const LISTEN_MS = 2000;
/** The pause between two requests to one peer, ms. */
const POLL_MS = 200;
/** Interval between log lines that say what the member waits for, ms. */
const REPORT_MS = 10_000;
/** The maximum number of peers that are asked in addition to --initial-cluster, and the maximum number of clusters that are remembered. */
const LEARNED_MAX = 16;

/** Returns the other listed members with http URLs, if a member with TLS and this stored record may believe them. */
export function plaintextPeers(flags: Flags, record: readonly InitialMember[] = []): Pick<InitialMember, 'peerUrls'>[] {
  if (!trustsPlaintext(flags, record)) return [];
  const others = flags.initialCluster.filter(({ name, peerUrls }) => name !== flags.name && hasTls(peerUrls));
  return others.map(({ peerUrls }) => ({ peerUrls: withoutTls(peerUrls) }));
}

/** Returns the http URLs at which a member with TLS has found its cluster. */
export function answeredWithoutTls(flags: Flags, peers: readonly Peer[]): string[] {
  if (!trustsPlaintext(flags)) return [];
  return peers.flatMap(({ urls, response }) => (response?.members.length && !hasTls(urls) ? urls : []));
}

/** Collects what the other members say during a start, and what the backup shows. It decides nothing. */
export class Survey implements WaitingHandlers {
  readonly #env: Env;
  readonly #flags: Flags;
  readonly #port: WaitingPort;
  readonly #source: SourceViewer;
  readonly #backup: BackupSurvey;
  #onBackupWait = (): void => {};
  /** This member's peer URLs in the form of `urlsKey`, both as --initial-cluster spells them and as they are advertised. */
  #own: readonly string[];
  readonly #peers = new Map<string, Peer>();
  /** The peer URLs that dialers have announced, with the IDs of their clusters. They serve only for the log. */
  readonly #dialers = new Map<string, string>();
  readonly #witnesses = new Witnesses();
  /** The dialers that are asked only whether they are stopping, by urlsKey. */
  readonly #followed = new Set<string>();
  readonly #timers = new Set<TimerHandle>();
  readonly #clusters: Set<string>;
  readonly #givenUp: Set<string>;
  #volume: string | null = null;
  /** Random input for the new member ID, so that the ID belongs to this process alone. */
  #nonce: number;
  #hasListened = false;
  #isAskingForId = false;
  #reason = '';
  #refusal = '';
  #hasNews = false;
  #wake: (() => void) | null = null;
  #isClosed = false;

  /** @param earlier what this process heard before --members-file last changed */
  constructor(env: Env, flags: Flags, earlier: DiscoveryState | null = null) {
    this.#clusters = new Set(earlier?.clusters);
    this.#givenUp = new Set(earlier?.givenUp);
    this.#env = env;
    this.#flags = flags;
    this.#port = new WaitingPort(env, this);
    this.#source = new SourceViewer(env, flags.restoreFrom ?? '');
    this.#backup = new BackupSurvey(env, flags);
    this.#own = [urlsKey(listedUrls(flags)), urlsKey(flags.advertisePeerUrls)];
    this.#nonce = env.rng.u32();
  }

  /** Asks each of these members once. @param resolves whether host names are resolved to find this member in a response */
  askOnce(members: readonly { readonly peerUrls: readonly string[] }[], timeoutMs: number, resolves = false): void {
    for (const urls of members.flatMap(({ peerUrls }) => this.#add(peerUrls))) {
      this.#ask(urls, timeoutMs, (peer) => {
        if (!resolves || peer.response === null) return this.#note(peer);
        const { members: listed } = peer.response;
        const compared = (index: number, unresolved: string[]): void => {
          const error = unresolved.length === 0 ? '' : `, or give an address to ${unresolved.join(', ')}`;
          this.#note({ ...peer, own: listed[index], error });
        };
        const lists = listed.map(({ peerUrls }) => peerUrls);
        findSameUrls(this.#env.net, this.#flags.advertisePeerUrls, lists, compared, this.#env);
      });
    }
  }

  /** For the only member of a cluster: also asks the entry that has this member's name, since the original of a clone may run there. */
  askAllOthers(members: readonly { readonly peerUrls: readonly string[] }[], timeoutMs: number): void {
    this.#own = [urlsKey(this.#flags.advertisePeerUrls)];
    this.askOnce(members, timeoutMs);
  }

  /** For --auto-rejoin: listens at the peer port without an ID, and keeps asking the listed members and those in their records. */
  *keepAsking(addresses: readonly string[], volume: string | null): Task<void> {
    this.#volume = volume;
    this.#env.log.info('the data directory is empty; asking the other members whether the cluster exists');
    yield* wait((done) => this.#port.listen(addresses, done));
    for (const { peerUrls } of this.#flags.initialCluster) this.#watch(peerUrls);
    this.#after(LISTEN_MS, () => {
      this.#hasListened = true;
      for (const { peerUrls } of plaintextPeers(this.#flags)) this.#lookWithoutTls(peerUrls);
      this.#announce();
    });
    this.#after(2 * LISTEN_MS, () => this.#report());
    if (this.#flags.membersFile) this.#keepWaking();
  }

  /** Lists the backup if this member may found an empty cluster. @param onWait is called with each log line while the backup forbids that */
  watchBackup(onWait: () => void): void {
    if (this.#backup.facts.state === 'clear') return;
    this.#onBackupWait = onWait;
    this.#backup.keepListing(() => this.#announce());
    if (this.#flags.autoRejoin) return;
    // Without --auto-rejoin the peers are asked only once. But while this member waits, they may show that its cluster runs.
    this.#after(READ_MS, () => {
      for (const { urls } of this.#peers.values()) this.#askAgain(urls);
    });
    this.#after(2 * LISTEN_MS, () => this.#report());
  }

  #askAgain(urls: readonly string[]): void {
    this.#ask(urls, joinTimeoutMs(this.#flags), (peer) => {
      this.#after(READ_MS, () => this.#askAgain(urls));
      this.#note(peer);
    });
  }

  /** Looks for a cluster that has no TLS yet, until some peer has shown its record. That record then names the URLs to ask. */
  #lookWithoutTls(urls: readonly string[]): void {
    if (this.discovery().peers.some(({ response }) => response?.members.length)) return;
    this.#ask(urls, joinTimeoutMs(this.#flags), ({ response }) => {
      if (response?.members.length && this.#isOurs(response)) this.#watch(urls);
      else this.#after(READ_MS, () => this.#lookWithoutTls(urls));
    });
  }

  /** Wakes the start's loop regularly, so that it reads --members-file again even while no peer answers. */
  #keepWaking(): void {
    this.#after(READ_MS, () => this.#keepWaking());
    this.#announce();
  }

  discovery(): DiscoveryState {
    return {
      peers: [...this.#peers.values()],
      volume: this.#volume,
      hasListened: this.#hasListened,
      clusters: [...this.#clusters],
      givenUp: [...this.#givenUp],
      newIds: this.#own.flatMap((key) => rejoinIdsOf(key.split(','), this.#nonce)),
      backup: this.#backup.facts,
    };
  }

  /** Whether this member has seen clusters, and all of them have stopped and are gone. */
  get hasOutlivedClusters(): boolean {
    return this.#clusters.size > 0 && [...this.#clusters].every((id) => this.#witnesses.hasStopped(id));
  }

  /** Sets the reason in the log lines that say what the member waits for. */
  explain(reason: string): void {
    this.#reason = reason;
  }

  /** Waits until `discovery` has changed. @param leader a peer to ask for a new member ID meanwhile */
  *next(reason = '', leader?: Peer): Task<void> {
    this.explain(reason);
    if (leader === undefined) this.#refusal = '';
    else this.#askForId(leader);
    if (!this.#hasNews) yield* wait((done) => (this.#wake = () => done(null)));
    this.#hasNews = false;
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) this.#env.timers.clear(timer);
    this.#port.close();
    this.#source.close();
    this.#backup.close();
    this.#env.net.acceptPlaintext?.(false);
  }

  onRequest(kind: string, body: unknown, reply: PeerResponder): void {
    const error = requestError(kind, body);
    if (error !== null) return reply({ code: 'ERR_BAD_REQUEST', message: error }, null);
    if (kind === 'give-up-id') return this.#giveUp(body as RequestOf<'give-up-id'>, reply);
    if (kind === 'restore-source') return this.#source.onRequest(reply);
    if (kind !== 'members') return reply({ code: 'ERR_STOPPED', message: 'this member has no data yet' }, null);
    const volume = offeredVolume(this.discovery());
    const restore = restoreDigest(this.#flags);
    const rejoin = {
      term: 0,
      isLeader: false,
      ...(volume !== null && { volume }),
      ...(restore && { restore }),
    };
    const clusterId = hex(foundingOf(this.#flags).clusterId);
    reply(null, { clusterId, clusterVersion: null, members: [], rejoin } satisfies MembersResponse);
  }

  /** A dial is a sign of a cluster, but it does not make the dialer a peer (src/store/peer/DESIGN.md, "Who is a member"). */
  onDialed({ clusterId, peerUrls }: Parameters<WaitingHandlers['onDialed']>[0]): void {
    if (clusterId === 0n) return;
    if (this.#clusters.size < LEARNED_MAX) this.#clusters.add(hex(clusterId));
    if (peerUrls.length > 0 && this.#dialers.size < LEARNED_MAX) this.#dialers.set(peerUrls.join(), hex(clusterId));
    // The first member of a grown cluster still names only itself in --initial-cluster, and has nobody else to ask.
    if (!this.#flags.membersFile && this.#flags.initialCluster.length === 1) this.#watch(peerUrls);
    if (this.#flags.membersFile) this.#follow(peerUrls);
  }

  /** A new installation may list fewer members than the one that is stopping, and then hears of that one only by its dials. */
  #follow(urls: readonly string[]): void {
    const key = urlsKey(urls);
    if (this.#peers.has(key) || this.#followed.has(key) || this.#followed.size >= LEARNED_MAX) return;
    this.#followed.add(key);
    const poll = (): void =>
      this.#ask(urls, joinTimeoutMs(this.#flags), ({ response }) => {
        if (response === null) this.#followed.delete(key);
        else this.#after(POLL_MS, poll);
      });
    poll();
  }

  #giveUp({ clusterId, id, name = this.#flags.name }: RequestOf<'give-up-id'>, reply: PeerResponder): void {
    if (name !== this.#flags.name) {
      return reply(
        {
          code: 'ERR_BAD_REQUEST',
          message: `the member there is ${this.#flags.name}, and the leader lists another name`,
        },
        null,
      );
    }
    const { peers, newIds } = this.discovery();
    if (
      !this.#isAskingForId ||
      !peers.some(({ response }) => response?.clusterId === clusterId) ||
      newIds.includes(id)
    ) {
      return reply({ code: 'ERR_BAD_REQUEST', message: 'this member has not asked for a new id' }, null);
    }
    this.#givenUp.add(id);
    reply(null, this.#nonce);
  }

  /** @returns a list with `urls` as its only item if they belong to a new peer, and otherwise an empty list */
  #add(urls: readonly string[]): (readonly string[])[] {
    const key = urlsKey(urls);
    if (urls.length === 0 || this.#own.includes(key) || this.#peers.has(key)) return [];
    this.#peers.set(key, { urls, isPending: true, response: null, own: undefined, error: 'no answer yet' });
    return [urls];
  }

  #watch(urls: readonly string[]): void {
    if (this.#peers.size >= this.#flags.initialCluster.length + LEARNED_MAX || this.#add(urls).length === 0) return;
    const poll = (): void =>
      this.#ask(urls, joinTimeoutMs(this.#flags), (peer) => {
        this.#after(POLL_MS, poll);
        const { response, own } = peer;
        if (response !== null && !this.#isOurs(response)) {
          const error = `it is of cluster ${response.clusterId}; give all members the same ${listFlag(this.#flags)} and --initial-cluster-token`;
          return this.#note({ ...peer, response: null, error });
        }
        if (response !== null && response.members.length > 0) this.#clusters.add(response.clusterId);
        if (own !== undefined && hasRun(own)) this.#givenUp.add(own.id);
        for (const { peerUrls } of response?.members ?? []) this.#watch(peerUrls);
        this.#note(peer);
      });
    poll();
  }

  /**
   * Whether a response comes from our cluster, since an address may now belong to a member of another cluster. The cluster ID alone is
   * not enough, because it can seldom be derived from the flags.
   */
  #isOurs({ clusterId, members, rejoin }: MembersResponse): boolean {
    const known = [...this.#flags.advertisePeerUrls, ...this.#flags.initialCluster.flatMap(({ peerUrls }) => peerUrls)];
    return (
      clusterId === hex(foundingOf(this.#flags).clusterId) ||
      (rejoin?.founders ?? []).some((volume) => volume === this.#volume) ||
      members.some(({ peerUrls }) => isGiven(peerUrls, known))
    );
  }

  #ask(urls: readonly string[], timeoutMs: number, cb: (peer: Peer) => void): void {
    ask(this.#env, ANONYMOUS, urls, { kind: 'members', body: {}, timeoutMs }, (err, body) => {
      if (this.#isClosed) return;
      const response = err === null && isMembersResponse(body) ? body : null;
      this.#witnesses.note(urls, response);
      const own = response?.members.find(({ peerUrls }) => this.#own.includes(urlsKey(peerUrls)));
      cb({
        urls,
        isPending: false,
        response,
        own,
        error: response === null ? (err?.message ?? 'malformed answer') : '',
      });
    });
  }

  #note(peer: Peer): void {
    this.#peers.set(urlsKey(peer.urls), peer);
    // A leader without certificates has to dial this member before it gives it an ID.
    this.#env.net.acceptPlaintext?.(answeredWithoutTls(this.#flags, [...this.#peers.values()]).length > 0);
    this.#announce();
  }

  #announce(): void {
    const wake = this.#wake;
    [this.#hasNews, this.#wake] = [true, null];
    wake?.();
  }

  #askForId({ urls, own }: Peer): void {
    if (this.#isAskingForId) return;
    this.#isAskingForId = true;
    const body = { peerUrls: own?.peerUrls ?? this.#flags.advertisePeerUrls };
    ask(this.#env, ANONYMOUS, urls, { kind: 'rejoin', body, timeoutMs: 2 * requestTimeoutMs(this.#flags) }, (err) => {
      if (this.#isClosed) return;
      if (err?.code === ID_USED) this.#nonce = this.#env.rng.u32();
      this.#refusal = err?.message ?? '';
      this.#after(1000, () => (this.#isAskingForId = false));
    });
  }

  #report(): void {
    this.#after(REPORT_MS, () => this.#report());
    const { peers, clusters, backup } = this.discovery();
    if (backup.state !== 'clear') this.#onBackupWait();
    this.#reportStrangers(peers.flatMap(({ urls }) => urls));
    this.#env.log.warn('the data directory is empty, and this member waits', {
      caller: 'store/server/start/survey.ts',
      reason: this.#refusal || this.#reason,
      unreachable: peers.flatMap(({ urls, response, error }) =>
        response === null ? [`${urls.join()}: ${error}`] : [],
      ),
      'seen-cluster-ids': clusters,
    });
  }

  #reportStrangers(given: readonly string[]): void {
    for (const [urls, clusterId] of this.#dialers) {
      if (isGiven(urls.split(','), given)) continue;
      const wayOut = `if it is a peer, add it to ${listFlag(this.#flags)}; otherwise give this member another address`;
      this.#env.log.warn(`a copy or a stranger dials this empty member from an address that is not listed; ${wayOut}`, {
        caller: 'store/server/start/survey.ts',
        'remote-peer-urls': urls,
        'remote-cluster-id': clusterId,
      });
    }
    this.#dialers.clear();
  }

  #after(ms: number, fn: () => void): void {
    const timer = this.#env.timers.set(ms, () => {
      this.#timers.delete(timer);
      fn();
    });
    this.#timers.add(timer);
  }
}
