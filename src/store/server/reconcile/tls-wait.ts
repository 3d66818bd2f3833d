/** Finds out whether a new pod waits only because its cluster has no TLS yet. DESIGN.md, "Growing while TLS is turned on", says why. */
import type { Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { MembersResponse } from '../../peer/index.js';
import { ANONYMOUS, ask, hasTls, isGiven, isMembersResponse, withoutTls } from '../../peer/index.js';
import type { MemberConfig } from '../config.js';
import { requestTimeoutMs } from '../config.js';
import { listKey, MembersFile, READ_MS } from './members-file.js';
import { expectsPlaintextPeers } from './tls-change.js';

/** The number of rounds between two log lines. */
const REPORT_ROUNDS = 10;

const AS_NEW_POD =
  'the cluster has no peer TLS yet, and this member joins once the other pods have it; if the update does not go on, ' +
  'delete the old pods one at a time, or without persistent volumes set ETCD_ALLOW_PEER_TLS_CHANGE=true for this update';
const AS_MEMBER =
  'the leader has no peer TLS yet, and this member has not reached it; if this member has no data, ' +
  'set ETCD_ALLOW_PEER_TLS_CHANGE=true for this update';

/** Asks the listed peers without TLS until it is closed. Nothing vouches for their answers, so only the log and a probe may use them. */
export class TlsWait {
  /** Whether a healthy cluster without TLS has this member's list, and does not count on this member. */
  isWaiting = false;
  /** Called in each round in which `isWaiting` is true. */
  onWaiting = (): void => {};
  readonly #env: Env;
  readonly #config: MemberConfig;
  #cancels: (() => void)[] = [];
  #timer: TimerHandle | null = null;
  #roundsWithLeader = 0;
  #isClosed = false;

  constructor(env: Env, config: MemberConfig) {
    this.#env = env;
    this.#config = config;
    if (config.statefulSet && config.membersFile && expectsPlaintextPeers(config))
      this.#round(new MembersFile(env, config.membersFile));
  }

  close(): void {
    this.#isClosed = true;
    this.isWaiting = false;
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    for (const cancel of this.#cancels) cancel();
  }

  #round(file: MembersFile): void {
    file.refresh(() => {
      if (this.#isClosed) return;
      const { entries } = file.list;
      const others = entries.flatMap(({ name, peerUrls }) => (name === this.#config.name ? [] : [peerUrls]));
      this.#askAll(others.filter(hasTls), (records) => {
        this.#note(
          records.find(({ isLeader, list }) => isLeader && list?.key === listKey(entries) && !hasTls([list.peerUrls])),
        );
        this.#timer = this.#env.timers.set(READ_MS, () => this.#round(file));
      });
    });
  }

  /** Collects the records of the peers that answer only without TLS. It tries TLS first, since a peer with TLS would log each attempt. */
  #askAll(peers: readonly (readonly string[])[], cb: (records: MembersResponse[]) => void): void {
    if (peers.length === 0) return cb([]);
    const records: MembersResponse[] = [];
    let left = peers.length;
    const settle = (record: MembersResponse | null): void => {
      if (record !== null) records.push(record);
      if (--left === 0) cb(records);
    };
    this.#cancels = [];
    for (const urls of peers)
      this.#ask(urls, (record) => (record ? settle(null) : this.#ask(withoutTls(urls), settle)));
  }

  #ask(urls: readonly string[], cb: (record: MembersResponse | null) => void): void {
    const question = { kind: 'members', body: {}, timeoutMs: requestTimeoutMs(this.#config) } as const;
    const cancel = ask(this.#env, ANONYMOUS, urls, question, (err, record) => {
      if (!this.#isClosed) cb(err === null && isMembersResponse(record) ? record : null);
    });
    this.#cancels.push(cancel);
  }

  #note(leader: MembersResponse | undefined): void {
    this.isWaiting = leader !== undefined && isHealthy(leader) && !this.#isIn(leader);
    if (this.isWaiting) this.onWaiting();
    if (leader === undefined || ++this.#roundsWithLeader % REPORT_ROUNDS !== 0) return;
    this.#env.log.warn(this.#isIn(leader) ? AS_MEMBER : AS_NEW_POD, { caller: 'store/server/reconcile/tls-wait.ts' });
  }

  #isIn({ members }: MembersResponse): boolean {
    const { name, advertisePeerUrls } = this.#config;
    return members.some((member) => member.name === name || isGiven(member.peerUrls, advertisePeerUrls));
  }
}

/** Whether a leader serves, and is connected to all other members. */
function isHealthy({ list, members }: MembersResponse): boolean {
  return list?.state === 'serving' && members.filter(({ id }) => !list.connected.includes(id)).length === 1;
}
