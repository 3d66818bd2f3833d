import { hex } from '../../../base/util/bytes/hex.js';
import { majority } from '../../../base/util/majority.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import type { PeerResponder, RequestOf, ResponseOf } from '../../peer/index.js';
import type { MemberParts } from '../replication/parts.js';
import { AlarmType } from '../state/alarms.js';
import type { ContentHashParts } from './content-hash.js';
import { ContentHash, mustBegin } from './content-hash.js';
import type { Trails, Verdict } from './hash-trail.js';
import { confirmedIndex, differingSides, HashTrail, isUncontested, judge } from './hash-trail.js';
import type { Quarantine } from './quarantine.js';

/** Version of the hashes. Hashes of different versions must not be compared. */
const FORMAT = 1;
/** A member compares itself once in so many of the leader's intervals. */
const OWN_INTERVALS = 3;
/** First pause after a comparison that has not covered the entry in doubt, ms. It doubles up to the leader's interval. */
const RETRY_MS = 100;
const LOG_EVERY_MS = 60_000;
/** How long `isDisputed` waits for a majority to apply an entry, and for each response, ms. */
const AWAIT_MAJORITY_MS = 3000;
const AWAIT_RESPONSE_MS = 1000;

type Report = ResponseOf<'state-hashes'>;

/** What the members that have responded say of their states, this member included. */
type Reports = ReadonlyMap<bigint, Report>;

export interface DivergenceParts
  extends ContentHashParts,
    Pick<MemberParts, 'env' | 'raft' | 'hub' | 'memberId' | 'alarms'> {
  readonly quarantine: Pick<Quarantine, 'hasPublished' | 'doesHashCount' | 'diverged' | 'confirmed' | 'replaced'>;
  /** Called when no majority has the same state. */
  readonly undecided: () => void;
  /** Proposes the entry at which all members begin a content hash. */
  readonly proposeBeginning: () => void;
}

/**
 * Detects members whose state differs although they applied the same entries (DESIGN.md, "The comparison of members"). The leader judges
 * all members at the spaced points of their trails. Each member also judges itself at the most recent entries, which needs no further writes.
 */
export class Divergence {
  readonly #parts: DivergenceParts;
  readonly #everyMs: number;
  readonly #off: boolean;
  readonly #trail: HashTrail;
  readonly #content: ContentHash;
  /** When to judge all members next, if this member leads. */
  #allAt = 0;
  #isJudgingAll = false;
  #selfAt: number;
  #isJudgingSelf = false;
  /** The index that a verdict on this member must still cover, or null. After a start, any verdict will do. */
  #inDoubt: number | null = 0;
  /** The highest index at which a majority had this member's hash at its last comparison. */
  #confirmed = -1;
  #retryMs = RETRY_MS;
  /** Whether the state comes from a snapshot, and the other voters have not agreed with it yet. It may repeat a wrong leader's. */
  #isCopy = false;
  #hasAwaitedOperator = false;
  #logAt = 0;
  #beginAt = 0;
  #beginMs: number;
  /** The members that were told the hashes of the present state. A verdict of any other is about a state that was replaced since. */
  readonly #told = new Set<bigint>();

  /** @param options.everyMs 0: never compares */
  constructor(parts: DivergenceParts, options: { every: number; everyMs: number }) {
    this.#parts = parts;
    this.#everyMs = options.everyMs;
    this.#off = options.everyMs === 0;
    this.#trail = new HashTrail(options.every);
    this.#content = new ContentHash(parts, options.every);
    this.#selfAt = parts.env.clock.now() + OWN_INTERVALS * options.everyMs;
    this.#beginMs = options.everyMs;
  }

  /** Whether this member's state can be compared at all. A snapshot of an etcd has no hash. */
  get hasHash(): boolean {
    return this.#parts.backend.stateHash >= 0 || this.#content.hasBegun;
  }

  applied(index: number): void {
    if (this.#off) return;
    const { stateHash } = this.#parts.backend;
    if (stateHash >= 0) this.#trail.note(index, stateHash);
    this.#content.applied(index);
  }

  /** Called within the apply of an entry of `proposeBeginning`. */
  beginContentHash(index: number): void {
    if (!this.#off) this.#content.begin(index, () => this.compareSoon());
  }

  /** Called when a snapshot has replaced this member's state. */
  replaced(): void {
    this.#trail.clear();
    this.#content.replaced();
    this.#told.clear();
    this.#isCopy = true;
    this.#hurry();
    this.applied(this.#parts.backend.appliedIndex);
    this.#parts.quarantine.replaced();
  }

  /**
   * Called when this member has applied an entry that others may have applied differently. It compares at once, and keeps trying until a
   * verdict covers that entry. It never waits or throws.
   */
  compareSoon(): void {
    this.#inDoubt = this.#parts.raft.commitIndex;
    this.#hurry();
  }

  /**
   * Finds out whether this member's state after the entry at `index` may be wrong: another voter differs, and no majority agrees with this
   * member. A state that cannot be compared is not disputed.
   */
  *isDisputed(index: number): Task<boolean> {
    const { env, raft, hub, memberId } = this.#parts;
    if (this.#off || !this.hasHash) return false;
    let differs = false;
    for (const end = env.clock.now() + AWAIT_MAJORITY_MS; ; ) {
      const { voters } = raft.confState;
      const mayRespond = (id: bigint): boolean => id !== memberId && hub.activeSince(id) >= 0 && !hub.runsEtcd(id);
      if (!voters.some(mayRespond)) return differs;
      const reports = yield* wait<Reports>((done) =>
        this.#ask({ withRecent: true }, (all) => done(null, all), AWAIT_RESPONSE_MS),
      );
      const quarantined = quarantinedAmong(reports);
      const trusted = voters.filter((id) => !quarantined.includes(id));
      // A member that has just installed a snapshot may only repeat this member's state.
      const witnesses = trusted.filter((id) => id === memberId || reports.get(id)?.isCopy !== true);
      for (const all of comparableTrails(reports, memberId)) {
        const trails = atIndexesOf(memberId, all);
        const ofWitnesses = new Map([...trails].filter(([id]) => witnesses.includes(id)));
        if (confirmedIndex(trails.get(memberId) ?? [], ofWitnesses, voters, []) >= index) return false;
        differs ||= differingSides(trails, trusted).length > 0;
      }
      if (differs) this.compareSoon();
      if (env.clock.now() >= end) return differs;
      yield* wait((done) => env.timers.set(RETRY_MS, () => done(null)));
    }
  }

  #hurry(): void {
    this.#retryMs = RETRY_MS;
    this.#selfAt = 0;
  }

  /** Judges this member, when that is due. */
  tickSelf(now: number): void {
    const { env, quarantine } = this.#parts;
    // The operator who disarms the alarm accepts the majority with its copies.
    const awaitsOperator = this.#isCopy && this.#awaitsOperator;
    if (this.#hasAwaitedOperator && !awaitsOperator) this.#isCopy = false;
    this.#hasAwaitedOperator = awaitsOperator;
    // Until it has published itself, the member may be replaying the log of other voters than today's.
    if (this.#off || now < this.#selfAt || this.#isJudgingSelf || !quarantine.hasPublished) return;
    this.#selfAt = now + OWN_INTERVALS * this.#everyMs;
    // A hash changes only in an apply, so an idle member that was confirmed has nothing to ask.
    if (this.#inDoubt === null && !this.#isCopy && this.#confirmed === this.#parts.backend.appliedIndex) return;
    this.#isJudgingSelf = true;
    this.#ask({ withRecent: true }, (reports) => {
      this.#isJudgingSelf = false;
      this.#judgeSelf(reports);
      if (this.#inDoubt === null && !this.#isCopy) return;
      this.#selfAt = Math.min(this.#selfAt, env.clock.now() + this.#retryMs);
      this.#retryMs = Math.min(2 * this.#retryMs, this.#everyMs);
    });
  }

  /** Judges all members, when that is due and this member leads. */
  tickAll(now: number): void {
    const { raft } = this.#parts;
    if (this.#off || now < this.#allAt || this.#isJudgingAll || !raft.isLeader) return;
    this.#allAt = now + this.#everyMs;
    this.#isJudgingAll = true;
    this.#ask({ withRecent: false }, (reports) => {
      this.#isJudgingAll = false;
      if (!raft.isLeader) return;
      this.#judgeAll(reports);
      this.#maybeBegin(reports);
    });
  }

  /** Whether CORRUPT is raised because no majority has agreed. Nobody is judged then, since a restart forgets that a member is a copy. */
  get #awaitsOperator(): boolean {
    return this.#parts.alarms.list(AlarmType.CORRUPT).some(({ memberId }) => memberId === 0n);
  }

  get #others(): bigint[] {
    const { raft, memberId } = this.#parts;
    return [...raft.confState.voters, ...raft.confState.learners].filter((id) => id !== memberId);
  }

  #ask(request: { readonly withRecent: boolean }, cb: (reports: Reports) => void, limitMs = this.#everyMs): void {
    const { hub, memberId } = this.#parts;
    const others = this.#others;
    const reports = new Map<bigint, Report>();
    // Read our own points last: the others may have been ahead of us when they answered.
    const finish = (): void => cb(reports.set(memberId, this.#report(request)));
    let left = others.length;
    if (left === 0) finish();
    for (const id of others) {
      hub.request(id, 'state-hashes', request, limitMs, (err, response) => {
        if (err === null && response?.format === FORMAT) reports.set(id, response);
        if (--left === 0) finish();
      });
    }
  }

  #report(request: { readonly withRecent: boolean }): Report {
    return {
      format: FORMAT,
      points: this.#trail.points(request),
      isQuarantined: !this.#parts.quarantine.doesHashCount,
      isCopy: this.#isCopy,
      content: this.#content.report(request),
    };
  }

  #judgeSelf(reports: Reports): void {
    const { raft, log, memberId, quarantine, undecided } = this.#parts;
    const { voters } = raft.confState;
    const quarantined = quarantinedAmong(reports);
    const kinds = comparableTrails(reports, memberId).map((trails) => atIndexesOf(memberId, trails));
    const verdicts = kinds.flatMap((trails) => this.#judge(trails, reports) ?? []);
    if (this.#isCopy) this.#isCopy = !kinds.some((trails) => isUncontested(memberId, trails, voters, quarantined));
    this.#confirmed = -1;
    const own = verdicts.find(({ diverged }) => diverged.includes(memberId));
    if (own !== undefined) {
      this.#inDoubt = null;
      return quarantine.diverged(own.index, this.#announce(own));
    }
    if (raft.isLeader && quarantine.doesHashCount && verdicts.some((verdict) => verdict.undecided)) undecided();
    const confirmed = Math.max(
      ...kinds.map((trails) => confirmedIndex(trails.get(memberId) ?? [], trails, voters, quarantined)),
    );
    quarantine.confirmed(confirmed);
    if (quarantine.doesHashCount) this.#confirmed = confirmed;
    if (this.#inDoubt === null || confirmed < this.#inDoubt) return;
    this.#inDoubt = null;
    if (reports.size > 1) log.info('a majority has the same state as this member', { 'applied-index': confirmed });
  }

  #judgeAll(reports: Reports): void {
    const { hub, memberId, quarantine, undecided } = this.#parts;
    for (const trails of comparableTrails(reports, memberId)) {
      const verdict = this.#judge(trails, reports);
      if (verdict === null) continue;
      if (verdict.undecided) return undecided();
      const { index, diverged } = verdict;
      const sound = this.#announce(verdict);
      const told = { format: FORMAT, index, sound: sound.map(String) };
      for (const id of diverged) if (id !== memberId) hub.request(id, 'diverged', told, this.#everyMs, () => {});
      if (diverged.includes(memberId)) quarantine.diverged(index, sound);
    }
  }

  /** Returns the verdict on some trails, and logs a difference between voters that it leaves open. */
  #judge(trails: Trails, reports: Reports): Verdict | null {
    const { env, raft, log } = this.#parts;
    const { voters } = raft.confState;
    const quarantined = quarantinedAmong(reports);
    const copies = [...reports].filter(([, { isCopy }]) => isCopy === true).map(([id]) => id);
    const verdict = this.#awaitsOperator ? null : judge(trails, voters, quarantined, copies);
    if (verdict?.undecided === false || env.clock.now() < this.#logAt) return verdict;
    const trusted = voters.filter((id) => !quarantined.includes(id));
    const sides = differingSides(trails, trusted);
    if (sides.length === 0) return verdict;
    this.#logAt = env.clock.now() + LOG_EVERY_MS;
    log.error(
      'voters differ, and no majority shows which are right; see "Members disagree" in the troubleshooting page',
      {
        'equal-members': sides.map((side) => side.map(hex).join(' ')),
        'copied-from-a-snapshot': copies.map(hex),
      },
    );
    return verdict;
  }

  /** Logs a verdict. @returns the voters that it does not name */
  #announce({ index, diverged }: Verdict): bigint[] {
    const { raft, log } = this.#parts;
    log.error('members have different states after the same entries', {
      'applied-index': index,
      diverged: diverged.map(hex).join(' '),
    });
    return raft.confState.voters.filter((id) => !diverged.includes(id));
  }

  /** Makes all members begin a content hash, if that is needed for a verdict, and no etcd runs among them. */
  #maybeBegin(reports: Reports): void {
    const { env, raft, hub, proposeBeginning } = this.#parts;
    const { voters } = raft.confState;
    const now = env.clock.now();
    if (now < this.#beginAt || this.#others.some((id) => hub.runsEtcd(id) && hub.activeSince(id) >= 0)) return;
    if (voters.filter((id) => reports.get(id)?.content !== undefined).length < majority(voters.length)) return;
    const contents = [...reports.values()].flatMap(({ content }) => content ?? []);
    if (mustBegin(contents)) {
      // Each beginning makes all members read their keys, so one member whose scans keep failing must cause ever fewer.
      this.#beginAt = now + this.#beginMs;
      this.#beginMs *= 2;
      proposeBeginning();
    } else if (reports.size > this.#others.length && !contents.some(({ isScanning }) => isScanning)) {
      this.#beginMs = this.#everyMs;
    }
  }

  onStateHashes({ withRecent }: RequestOf<'state-hashes'>, reply: PeerResponder<Report>, from: bigint): void {
    if (withRecent !== true) this.#told.add(from);
    reply(null, this.#report({ withRecent: withRecent === true }));
  }

  onDiverged({ format, index, sound }: RequestOf<'diverged'>, reply: PeerResponder<object>, from: bigint): void {
    const { raft, quarantine } = this.#parts;
    reply(null, {});
    if (from !== raft.leader || !this.#told.has(from) || format !== FORMAT || this.#off) return;
    quarantine.diverged(index, sound.map(BigInt));
  }
}

function quarantinedAmong(reports: Reports): bigint[] {
  return [...reports].filter(([, { isQuarantined }]) => isQuarantined === true).map(([id]) => id);
}

/** Returns the trails of the state hashes, and those of the content hashes that began at the same entry as that of the member `own`. */
function comparableTrails(reports: Reports, own: bigint): Trails[] {
  const since = reports.get(own)?.content?.since;
  return [
    new Map([...reports].map(([id, { points }]) => [id, points])),
    new Map([...reports].map(([id, { content }]) => [id, content?.since === since ? (content?.points ?? []) : []])),
  ];
}

/** Keeps only the indexes at which one member has a point, so that a verdict on other members at a later index hides none on this one. */
function atIndexesOf(member: bigint, trails: Trails): Trails {
  const indexes = new Set(trails.get(member)?.map(([index]) => index));
  return new Map([...trails].map(([id, points]) => [id, points.filter(([index]) => indexes.has(index))]));
}
