import { LIMITS_MAX } from '../../../base/store/client-limits.js';
import type { QuotaRule } from '../../../base/store/quota-rules.js';
import { QUOTA_RULES_MAX } from '../../../base/store/quota-rules.js';
import { assert } from '../../../base/util/assert.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask, wait } from '../../../base/util/time/task.js';
import type { PeerResponder, RequestOf, RuleNews } from '../../peer/index.js';
import type { PrefixQuotasApi, Refused, RuleEdits, RuleOutcome, RulesApi, TimedLimit } from '../api.js';
import { ServerError } from '../errors.js';
import type { Alarms } from '../state/alarms.js';
import type { Change, Fields } from './change.js';
import { fieldsByKey, isNewer, isRemoval, LIMIT_KEYS, makeChange, QUOTA_KEYS, REMOVED } from './change.js';
import type { Known } from './known-rules.js';
import { KnownRules } from './known-rules.js';
import type { Answers, ExchangeParts } from './rule-exchange.js';
import { exchange, isEverywhere } from './rule-exchange.js';
import type { StoredRulesParts, Write } from './stored-rules.js';
import { StoredRules } from './stored-rules.js';

/** Longest waits of a command for the other members, and then for the store; ms. Together they are within keelctl's timeout. */
const EXCHANGE_MS = 2500;
const STORE_MS = 1500;
/** Longest wait of a starting member for the other members, ms. */
const START_MS = 1000;
/** Interval between attempts to spread and store a change, ms. */
const RETRY_MS = 1000;

export interface ClusterRulesParts extends ExchangeParts, StoredRulesParts {
  readonly env: Pick<Env, 'clock' | 'timers' | 'fatal'>;
  readonly config: StoredRulesParts['config'] & { readonly trial?: boolean };
  readonly proposer: StoredRulesParts['proposer'] & { readonly open: boolean };
  readonly raft: { readonly leader: bigint };
  readonly alarms: Alarms;
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
  readonly quotas: Pick<PrefixQuotasApi, 'setRules'>;
  readonly isQuarantined: () => boolean;
}

/** Spreads the limits and quotas to all members, keeps them stored as keys, and puts them in force at this member (DESIGN.md). */
export class ClusterRules implements RulesApi {
  readonly #parts: ClusterRulesParts;
  readonly #known: KnownRules;
  readonly #stored: StoredRules;
  #inForce: ReturnType<KnownRules['inForce']> = { limits: [], quotas: [] };
  #enforcedVersion = 0;
  #onLimits: (limits: readonly TimedLimit[]) => void = () => {};
  /** The store is not read before this member has caught up, since it may still have rules that were removed long ago. */
  #hasCaughtUp = false;
  #isRetrying = false;
  #retryAt = 0;
  /** The leader, alarm and connections at the last attempt. If one of them changes, the next attempt does not wait. */
  #triedWith = '';

  constructor(parts: ClusterRulesParts) {
    this.#parts = parts;
    this.#known = new KnownRules(parts.env.clock);
    this.#stored = new StoredRules(parts);
  }

  get quotas(): readonly QuotaRule[] {
    return this.#inForce.quotas;
  }

  /** Whether a rule has a key in the store, or is about to. */
  get hasKeys(): boolean {
    return this.#known.all().some(({ isSettled }) => !isSettled);
  }

  watchLimits(cb: (limits: readonly TimedLimit[]) => void): void {
    this.#onLimits = cb;
    cb(this.#inForce.limits);
  }

  refusalOf(edits: RuleEdits): string | null {
    const [folder, max] = edits.kind === 'limits' ? [LIMIT_KEYS, LIMITS_MAX] : [QUOTA_KEYS, QUOTA_RULES_MAX];
    const inForce = this.#known
      .all()
      .filter((known) => known.change.key.startsWith(folder) && this.#known.isInForce(known));
    const keys = new Set(inForce.map(({ change }) => change.key));
    for (const [key, fields] of fieldsByKey(edits, 0)) keys[fields === REMOVED ? 'delete' : 'add'](key);
    if (keys.size <= Math.max(max, inForce.length)) return null;
    return `the cluster would have more than ${max} ${edits.kind}; remove some first`;
  }

  edit(edits: RuleEdits, done: (outcome: RuleOutcome) => void): void {
    const wall = Math.floor(this.#parts.env.clock.wall());
    const byKey = fieldsByKey(edits, wall);
    if (byKey.size === 0) return done({ answers: new Map(), notStored: this.#whyNotAllStored(edits.kind) });
    const own = new Map<string, Change>();
    const make = (key: string, stamp: number): void => {
      // Only a forged stamp is so high that it has no successor.
      const change = makeChange(key, Math.min(stamp, Number.MAX_SAFE_INTEGER), byKey.get(key) as Fields);
      assert(change !== null, () => `rules: invalid edit of ${key}`);
      own.set(key, change);
      this.#known.learn(change, { msLeft: change.rule.kind === 'limit' ? 1000 * change.rule.seconds : null });
    };
    for (const key of byKey.keys()) make(key, Math.max(wall, (this.#known.get(key)?.change.stamp ?? 0) + 1));
    this.#enforce();
    this.#postponeRetry();

    let newest = 0;
    const spread = (hear: (news: readonly RuleNews[]) => void): void => {
      const round = ++newest;
      exchange(this.#parts, { news: this.#known.tell(byKey.keys()) }, EXCHANGE_MS, hear, (answers) => {
        if (round === newest) this.#storeOwn(own, answers, done);
      });
    };
    spread((news) => {
      // A peer had a higher stamp before it heard of this command: this member has missed a change from a clock that is ahead. If this
      // member has learned of a newer change by itself meanwhile, that change came later, and stands.
      const stillOwn = new Set(
        [...own.values()].filter((change) => this.#known.get(change.key)?.change.value === change.value),
      );
      const missed = this.#known.hear(news).filter((theirs) => {
        const ours = own.get(theirs.key);
        return ours !== undefined && stillOwn.has(ours) && isNewer(theirs, ours);
      });
      for (const { key, stamp } of missed) make(key, stamp + 1);
      this.#enforce();
      if (missed.length > 0) spread(this.#hear);
    });
  }

  /** Handles the news of another member. Anybody may reach the peer port, so a sender that is not a member learns and changes nothing. */
  onRequest({ news, wantsAll }: RequestOf<'rules'>, reply: PeerResponder<readonly RuleNews[]>, from: bigint): void {
    if (this.#parts.membership.get(from) === undefined)
      return reply({ code: 'ERR_BAD_REQUEST', message: 'only members may ask' }, null);
    const { version } = this.#known;
    this.#hear(news);
    // The sender stores its change itself, unless it fails.
    if (this.#known.version !== version) this.#postponeRetry();
    const wanted = wantsAll === true ? this.#known.all().map(({ change }) => change) : news;
    reply(null, this.#known.tell(wanted.map(({ key }) => key)));
  }

  /** Puts the rules in force, once this member has published itself. */
  beforeServing(serve: () => void): void {
    const { mvcc, alarms, proposer } = this.#parts;
    this.#hasCaughtUp = true;
    mvcc.whenReadable(() => {
      this.#read();
      // Only the peers know how long a limit has run, and the changes that NOSPACE has kept out of the store.
      const hasLimits = this.#known.all().some(({ change }) => change.rule.kind === 'limit');
      if (!hasLimits && !alarms.noSpace) return serve();
      exchange(this.#parts, { news: [], wantsAll: true }, START_MS, this.#hear, () => {
        if (proposer.open) serve();
      });
    });
  }

  tick(now: number): void {
    if (!this.#mayUseStore || !this.#parts.mvcc.isReadable) return;
    this.#read();
    if (this.#known.size === 0 || this.#isRetrying || this.#parts.config.trial) return;
    this.#known.prune((known) => this.#isDone(known));
    const sent = this.#known.all().flatMap((known) => (this.#isDone(known) ? [] : known.change));
    if (sent.length === 0 || (now < this.#retryAt && this.#situation() === this.#triedWith)) return;
    const keys = sent.map(({ key }) => key);
    this.#isRetrying = true;
    this.#postponeRetry();
    exchange(this.#parts, { news: this.#known.tell(keys) }, EXCHANGE_MS, this.#hear, (answers) => {
      // A removal that waits for a member may do so for days, and needs no leader meanwhile.
      const isIdle =
        !isEverywhere(this.#parts, answers) && keys.every((key) => this.#isStored(key) && !this.#hasEnded(key));
      if (isIdle) this.#isRetrying = false;
      else
        this.#run(this.#store(sent, answers), () => {
          this.#isRetrying = false;
        });
    });
  }

  get #mayUseStore(): boolean {
    return this.#hasCaughtUp && this.#parts.proposer.open && !this.#parts.isQuarantined();
  }

  #situation(): string {
    const { raft, alarms, membership, hub } = this.#parts;
    return [raft.leader, alarms.noSpace, ...membership.list().map(({ id }) => hub.activeSince(id))].join();
  }

  #postponeRetry(): void {
    this.#retryAt = this.#parts.env.clock.now() + RETRY_MS;
    this.#triedWith = this.#situation();
  }

  readonly #hear = (news: readonly RuleNews[]): void => {
    this.#known.hear(news);
    this.#enforce();
  };

  #read(): void {
    if (!this.#mayUseStore) return;
    for (const change of this.#stored.refresh()) this.#known.learn(change);
    this.#enforce();
  }

  #enforce(): void {
    if (this.#enforcedVersion === this.#known.version) return;
    this.#enforcedVersion = this.#known.version;
    const before = this.quotas;
    this.#inForce = this.#known.inForce();
    const { limits, quotas } = this.#inForce;
    if (quotas.length !== before.length || quotas.some((quota, i) => quota !== before[i])) {
      this.#parts.quotas.setRules(quotas);
      this.#parts.log.info('changed the quotas of prefixes', { quotas: quotas.length });
    }
    this.#onLimits(limits);
  }

  /** Whether the newest change of a key would outlast a restart of all members. */
  #isStored(key: string): boolean {
    const known = this.#known.get(key);
    const row = this.#stored.get(key);
    return known === undefined || (row === undefined ? known.isSettled : row.change?.value === known.change.value);
  }

  #hasEnded(key: string): boolean {
    return (this.#known.get(key)?.endsAt ?? Infinity) <= this.#parts.env.clock.now();
  }

  /** Whether a key is stored as it will stay: a rule has its key, and a removal has none. */
  #isDone({ change, isSettled }: Known): boolean {
    const { key } = change;
    if (isRemoval(change)) return isSettled && this.#stored.get(key) === undefined;
    return this.#isStored(key) && !this.#hasEnded(key);
  }

  /** Stores the changes of a command, or says in time why they are not stored. */
  #storeOwn(own: ReadonlyMap<string, Change>, answers: Answers, done: (outcome: RuleOutcome) => void): void {
    const { timers } = this.#parts.env;
    let isOver = false;
    const finish = (isCurrent: boolean): void => {
      if (isOver) return;
      isOver = true;
      timers.clear(timer);
      const keys = [...own.keys()];
      const isReplaced = [...own.values()].some((change) =>
        isNewer(this.#known.get(change.key)?.change ?? change, change),
      );
      if (isReplaced) return done({ answers, notStored: 'a later change has replaced it' });
      done({ answers, notStored: isCurrent && keys.every((key) => this.#isStored(key)) ? '' : this.#obstacle() });
    };
    const timer = timers.set(STORE_MS, () => finish(false));
    this.#run(this.#store(own.values(), answers), finish);
  }

  #whyNotAllStored(kind: RuleEdits['kind']): string {
    const folder = kind === 'limits' ? LIMIT_KEYS : QUOTA_KEYS;
    if (this.#parts.mvcc.isReadable) this.#read();
    const keys = this.#known.all().map(({ change }) => change.key);
    return keys.every((key) => !key.startsWith(folder) || this.#isStored(key)) ? '' : this.#obstacle();
  }

  #obstacle(): string {
    const { raft, alarms } = this.#parts;
    let why = 'the write has not completed in time';
    if (raft.leader === 0n) why = 'the cluster has no leader';
    else if (alarms.corrupt || alarms.noSpace) why = `the alarm ${alarms.corrupt ? 'CORRUPT' : 'NOSPACE'} is raised`;
    return `${why}; the members store it as soon as the cluster takes writes, unless all of them stop before`;
  }

  /** @param done is told whether the task has run to its end */
  #run(task: Task<boolean>, done: (isComplete: boolean) => void): void {
    runTask(task, (err, isComplete) => {
      // A refusal or a timeout is left to the next attempt.
      if (err !== null && !(err instanceof ServerError)) return this.#parts.env.fatal(err);
      done(isComplete === true);
    });
  }

  /**
   * Brings some keys in the store up to date, after their changes were sent to the other members.
   * @returns false if the store cannot be used now
   */
  *#store(sent: Iterable<Change>, answers: Answers): Task<boolean> {
    const { reads, mvcc, raft, alarms } = this.#parts;
    if (!this.#mayUseStore || raft.leader === 0n) return false;
    yield* wait((done) => reads.whenCurrent({ fail: done }, () => mvcc.whenReadable(() => done(null))));
    if (!this.#mayUseStore) return false;
    this.#read();
    const isConfirmed = isEverywhere(this.#parts, answers);
    const writes: Write[] = [];
    for (const change of sent) {
      const { key } = change;
      const known = this.#known.get(key);
      if (known?.change.value !== change.value) continue;
      const row = this.#stored.get(key);
      const modRevision = row?.modRevision ?? 0;
      if (this.#hasEnded(key)) {
        // The peers have had their chance to correct the time. From here on, the end spreads like any removal.
        this.#known.learn(makeChange(key, change.stamp, REMOVED) as Change);
        this.#retryAt = 0;
      } else if (isRemoval(change) && isConfirmed) {
        known.isSettled = true;
        if (row !== undefined) writes.push({ key, value: null, modRevision });
      } else if (!this.#isStored(key) && !alarms.noSpace) writes.push({ key, value: change.value, modRevision });
    }
    this.#enforce();
    yield* this.#stored.write(writes);
    yield* wait((done) => mvcc.whenReadable(() => done(null)));
    this.#read();
    return true;
  }
}
