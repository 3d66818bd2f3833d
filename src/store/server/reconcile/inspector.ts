import { hex } from '../../../base/util/bytes/hex.js';
import type { Task } from '../../../base/util/time/task.js';
import { begin, wait } from '../../../base/util/time/task.js';
import type { ListReport } from '../../peer/index.js';
import { hasTls, isMembersResponse } from '../../peer/index.js';
import { followsTlsChange, requestTimeoutMs } from '../config.js';
import { readFounders, readNote } from '../data-dir/markers.js';
import { awaitsPromotion } from '../ids.js';
import type { MemberParts } from '../replication/parts.js';
import type { PeerList } from '../replication/peer-list.js';
import { urlsKey } from '../requests/peer-urls.js';
import type { Reconfiguration } from '../requests/reconfiguration.js';
import type { Facts, Report, Seat } from './facts.js';
import { listKey, MembersFile } from './members-file.js';
import { UnlistedUrls } from './unlisted-urls.js';

/** Time for which a starting member may know no leader before it looks for the cause, ms. */
const STRANDED_MS = 5000;

export interface InspectorParts extends MemberParts {
  readonly changes: Reconfiguration;
  readonly peers: PeerList;
  readonly publisher: { readonly isDone: boolean };
}

/** Reads the list, the members and their reports into facts, and makes this member's own report. It decides nothing. */
export class Inspector {
  isStopping = false;
  readonly unlisted: UnlistedUrls;
  readonly #parts: InspectorParts;
  readonly #founders: readonly string[];
  /** Seats of --initial-cluster, and of all members that this process has seen, by urlsKey. */
  readonly #seats = new Map<string, Seat>();
  readonly #file: MembersFile | null;
  readonly #tlsProof: string | null;
  readonly #startedAt: number;

  constructor(parts: InspectorParts) {
    this.#parts = parts;
    const { env, config } = parts;
    this.unlisted = new UnlistedUrls(env.disk, config.dataDir);
    this.#founders = config.autoRejoin ? readFounders(env.disk, config.dataDir) : [];
    for (const { peerUrls } of config.initialCluster) this.#seats.set(urlsKey(peerUrls), { peerUrls, isVoter: true });
    // The start has put the file's entries into `initialCluster`.
    this.#file = config.membersFile ? new MembersFile(env, config.membersFile, config.initialCluster) : null;
    const revealsProof = followsTlsChange(config) && !hasTls(config.advertisePeerUrls);
    this.#tlsProof = revealsProof ? readNote(env.disk, config.dataDir, 'tls.proof') : null;
    this.#startedAt = env.clock.now();
  }

  /**
   * Notes the members' seats, and reads --members-file again. Followers note the seats too, since the leader may change between the removal
   * of a member and its addition.
   */
  refresh(done: (err: null) => void): void {
    const { membership, peers } = this.#parts;
    for (const member of membership.all()) {
      const { peerUrls, isLearner } = member;
      this.#seats.set(urlsKey(peerUrls), { peerUrls, isVoter: !isLearner || awaitsPromotion(member) });
    }
    const file = this.#file;
    if (file === null) return done(null);
    file.refresh(() => {
      if (file.list.error === null) {
        // A read may end after the member has stopped, and the data directory is then no longer its own.
        if (!this.isStopping) this.unlisted.update(membership.all(), file.list.entries);
        peers.follow(file.list.entries);
      }
      done(null);
    });
  }

  knownSeat(peerUrls: readonly string[]): Seat | undefined {
    return this.#seats.get(urlsKey(peerUrls));
  }

  get state(): ListReport['state'] {
    if (this.isStopping) return 'stopping';
    return this.#parts.publisher.isDone ? 'serving' : 'starting';
  }

  /** Whether this member has not served since its start some time ago, and knows no leader. */
  get isStranded(): boolean {
    const { env, raft } = this.#parts;
    return this.state === 'starting' && raft.leader === 0n && env.clock.now() > this.#startedAt + STRANDED_MS;
  }

  report(): Report {
    const { raft, config, hub } = this.#parts;
    if (!config.autoRejoin) return {};
    const rejoin = { founders: this.#founders, term: raft.term, isLeader: raft.isLeader };
    if (this.#file === null) return { rejoin };
    const connected = hub.metrics().flatMap(({ id, active }) => (active ? [hex(id)] : []));
    const list = {
      key: listKey(this.#file.list.entries),
      peerUrls: urlsKey(config.advertisePeerUrls),
      connected,
      state: this.state,
      ...(this.#tlsProof !== null && { tlsProof: this.#tlsProof }),
    };
    return { rejoin, list };
  }

  /** Asks all connected members for their reports, and returns the facts with them. */
  *ask(): Task<Facts> {
    const { membership, hub, config, memberId } = this.#parts;
    const reportOf = (id: bigint): Task<Report | null> =>
      begin((done) =>
        hub.request(id, 'members', {}, requestTimeoutMs(config), (err, body) =>
          done(null, err === null && isMembersResponse(body) ? body : null),
        ),
      );
    const connected = membership.all().filter(({ id }) => hub.activeSince(id) >= 0);
    const requests = connected.map(({ id }) => ({ id, response: reportOf(id) }));
    const reports = new Map<bigint, Report | null>();
    for (const { id, response } of requests) reports.set(id, yield* response);
    yield* wait((done) => this.refresh(done));
    return this.facts(reports.set(memberId, this.report()));
  }

  facts(reports?: ReadonlyMap<bigint, Report | null>): Facts {
    const { membership, hub, config, changes, raft, memberId: ownId } = this.#parts;
    const members = membership.all().map(({ id, name, peerUrls, isLearner }) => ({
      id,
      name,
      peerUrls,
      isLearner,
      isConnected: id === ownId || hub.activeSince(id) >= 0,
      isCaughtUp: isLearner && raft.isLeader && changes.readiness(id) === null,
      report: reports?.get(id) ?? null,
    }));
    const flags = { promotesAll: config.autoPromote, maxLearners: changes.maxLearners() };
    return { ownId, members, list: this.#file?.list ?? null, hasAsked: reports !== undefined, ...flags };
  }
}
