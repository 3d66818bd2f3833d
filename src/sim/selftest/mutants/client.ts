import type { Mutant } from './mutant.js';

/** A bug of the client's helpers. `npm run sim` does not run those: `npm run test:faults` finds it. */
export interface ClientMutant extends Mutant {
  /** Numbers of the promises in docs/reference/client-promises.md that it breaks. */
  readonly promises: readonly string[];
  /** The programs, kinds of faults and logins (default: all) under which one of a few runs shows it. */
  readonly aim: {
    readonly programs: readonly string[];
    readonly faults: readonly string[];
    readonly logins?: readonly string[];
  };
}

const WITH_LOCK = 'client/concurrency/with-lock.js';
const ACQUIRE = 'client/concurrency/acquire.js';
const PLACE = 'client/concurrency/queue-place.js';
const REDIALER = 'client/core/redialer.js';
const LIVE_MAP = 'client/values/live-map.js';
const LIVE_FOLLOWER = 'client/values/live-follower.js';
const AUTH_RETRIES = 'client/core/auth-retries.js';
const WATCH = 'client/services/watch.js';
const ITERATORS = 'client/calls/iterators.js';
const NAMESPACE = 'client/namespace.js';

/** Edits that put a user's natural attempt in the place of a call. */
const asOnce = (to: string) => [{ file: NAMESPACE, from: 'return once(this, name, tick, work, options);', to }];
const asNestedLocks = (order: string) => [
  {
    file: NAMESPACE,
    from: 'return await withLock(this, locks(name), work, options);',
    to: `const [outer, ...rest] = ${order};
      const inner = rest.length === 0 ? work : () => this.withLock(rest, work, options);
      return await withLock(this, locks(outer), inner, options);`,
  },
];

export const CLIENT_MUTANTS: readonly ClientMutant[] = [
  {
    name: 'client-login-timeout-is-final',
    breaks: 'a login that times out during an outage ends every watch',
    promises: ['M2', 'L9', 'R2'],
    aim: { programs: ['settings', 'leader'], faults: ['no-quorum'], logins: ['simple', 'jwt'] },
    edits: [{ file: 'client/core/stream-keeper.js', from: 'isLoginDelayed(status) ||', to: '' }],
  },
  {
    name: 'client-keeps-token-after-restore',
    breaks: 'a client keeps a token for whose index a restored store waits, so that all its calls time out',
    promises: ['C2'],
    aim: { programs: ['update'], faults: ['restore'], logins: ['simple'] },
    edits: [{ file: 'client/core/token.js', from: 'this.fetch(() => { });', to: ';' }],
  },
  {
    name: 'client-gives-up-without-timeout',
    breaks: 'a call without a timeout gives up after a hundred attempts',
    promises: ['C4'],
    aim: { programs: ['patient'], faults: ['outage'] },
    edits: [
      {
        file: 'client/core/unary.js',
        from: "verdict === 'final' || alone",
        to: "verdict === 'final' || alone || (this.attempts = (this.attempts ?? 0) + 1) >= 100",
      },
    ],
  },
  {
    name: 'client-cursor-expires',
    breaks: 'a page after the first is read at the revision of the first, which a compaction removes',
    promises: ['S3'],
    aim: { programs: ['paging'], faults: ['compact'] },
    edits: [
      {
        file: 'client/values/listings.js',
        from: 'const { cursor, onInvalid, revision } = options;',
        to: 'const { cursor, onInvalid } = options; const revision = cursor && page[cursor];',
      },
      {
        file: 'client/values/listings.js',
        from: 'return { header, entries, cursor:',
        to: 'if (rest) page[cursorOf(listing, rest)] = header.revision; return { header, entries, cursor:',
      },
    ],
  },
  {
    name: 'client-history-ends-with-its-member',
    breaks: 'a history whose stream breaks looks complete',
    promises: ['S5'],
    aim: { programs: ['history'], faults: ['reset', 'cut'] },
    edits: [{ file: 'client/past/event-reader.js', from: 'failingSince ??= clock.now();', to: 'return;' }],
  },
  {
    name: 'client-certificate-is-not-retried',
    breaks: 'a new user fails the calls of a client that logs in by certificate',
    promises: ['C16', 'C4'],
    aim: { programs: ['patient'], faults: ['users'], logins: ['certificate'] },
    edits: [{ file: AUTH_RETRIES, from: '|| tokens.token === null', to: '' }],
  },
  {
    name: 'client-three-logins-at-most',
    breaks: 'a script that adds roles ends calls, watches and renewals after three new tokens',
    promises: ['C16', 'C4'],
    aim: { programs: ['patient'], faults: ['users'], logins: ['jwt'] },
    edits: [
      {
        file: AUTH_RETRIES,
        from: '!this.#mayPassLater(message)',
        to: '!this.#mayPassLater(message) || this.#retries >= 3',
      },
    ],
  },
  {
    name: 'client-watch-drains-after-signal',
    breaks: 'a watch delivers its queued batches after its signal',
    promises: ['C17'],
    aim: { programs: ['patient'], faults: ['abort'], logins: ['none'] },
    edits: [
      {
        file: WATCH,
        from: 'this.#signal = options.signal;',
        to: "options.signal?.addEventListener('abort', () => this.cancel()); options = { ...options, signal: undefined };",
      },
    ],
  },
  {
    name: 'client-watch-skips-dropped-batches',
    breaks: 'a watch that is resumed from nextRevision misses the batches that were queued',
    promises: ['C17'],
    aim: { programs: ['patient'], faults: ['abort'], logins: ['none'] },
    edits: [{ file: WATCH, from: 'this.#droppedRevision ?? this.#watcher', to: 'this.#watcher' }],
  },
  {
    name: 'client-return-waits-for-event',
    breaks: 'return() ends an iterator only at its next item',
    promises: ['C17'],
    aim: { programs: ['patient'], faults: ['abort'], logins: ['none'] },
    edits: [
      { file: ITERATORS, from: 'stop(); return end(value);', to: 'return Promise.resolve(end(value)).finally(stop);' },
    ],
  },
  {
    name: 'client-quiet-watch-falls-behind',
    breaks: 'a quiet watch fails when it resumes after a compaction',
    promises: ['W5'],
    aim: { programs: ['patient'], faults: ['quiet-watch'], logins: ['none'] },
    edits: [{ file: 'client/keel-client.js', from: "?? 'background'", to: '?? 0' }],
  },
  {
    name: 'client-busy-holder-succeeds',
    breaks: 'withLock reports success after a loss that the busy process has not heard of yet',
    promises: ['L6'],
    aim: { programs: ['lock'], faults: ['busy'] },
    edits: [
      {
        file: WITH_LOCK,
        from: 'session.endIfOverdue(); stop.signal.removeEventListener',
        to: 'stop.signal.removeEventListener',
      },
      { file: WITH_LOCK, from: 'await askStore(session, place)', to: "'held'" },
    ],
  },
  {
    name: 'client-wait-limit-ends-work',
    breaks: 'the limit of the wait for a lock also aborts the work',
    promises: ['L3'],
    aim: { programs: ['lock'], faults: ['reset'] },
    edits: [
      {
        file: WITH_LOCK,
        from: 'const told = following();',
        to: 'const told = following(); if (waitMs > 0 && waitMs < Infinity) client.caller.core.env.timers.set(waitMs, () => told.abort());',
      },
    ],
  },
  {
    name: 'client-signal-at-release',
    breaks: 'lock.signal reports a loss at every release',
    promises: ['L5'],
    aim: { programs: ['lock'], faults: ['reset'] },
    edits: [{ file: WITH_LOCK, from: "stop.signal.removeEventListener('abort', tell);", to: '' }],
  },
  {
    name: 'client-loss-reported-as-cancel',
    breaks: "withLock rejects with ERR_CANCELED when a call of the client was ended by the lock's signal",
    promises: ['L6'],
    aim: { programs: ['lock'], faults: ['cut'] },
    edits: [{ file: WITH_LOCK, from: 'const err = outcome.reason;', to: 'const err = outcome.reason; return err;' }],
  },
  {
    name: 'client-loss-without-caller',
    breaks: "the stack of a lost lock's error lacks the caller",
    promises: ['E1'],
    aim: { programs: ['lock'], faults: ['cut'] },
    edits: [
      {
        file: 'client/recipe-parts/renewed-lease.js',
        from: 'sessionExpired(reason).calledAt(origin)',
        to: 'sessionExpired(reason)',
      },
    ],
  },
  {
    name: 'client-tasks-overtake',
    breaks: 'the calls of one client join the queue of a lock in any order',
    promises: ['L2'],
    aim: { programs: ['order'], faults: ['reset'] },
    edits: [
      {
        file: ACQUIRE,
        from: 'caller.turns.take(queue, wait.signal).then(() => ownTurns.push(queue))',
        to: 'Promise.resolve()',
      },
    ],
  },
  {
    name: 'client-lock-keys-elsewhere',
    breaks: "a lock's keys are kept apart from the keys below its name, where Go's clients do not see them",
    promises: ['L10'],
    aim: { programs: ['leader'], faults: ['reset'] },
    edits: [{ file: PLACE, from: '(name)}/`', to: '(name)}.lock/`' }],
  },
  {
    name: 'client-map-ignores-restore',
    breaks: 'a live map shows the old store after a restore',
    promises: ['M1', 'M3'],
    aim: { programs: ['settings'], faults: ['restore'] },
    edits: [{ file: LIVE_FOLLOWER, from: 'if (feed.isSuspect)', to: 'if (false)' }],
  },
  {
    name: 'client-map-trusts-revision',
    breaks: 'a live map notices a restore only if the revision has fallen',
    promises: ['M1', 'M3'],
    aim: { programs: ['settings'], faults: ['unseen-restore'] },
    edits: [
      { file: LIVE_FOLLOWER, from: 'if (feed.isSuspect)', to: 'if ((await watch.created()) < this.#state.revision)' },
    ],
  },
  {
    name: 'client-map-mixes-two-pasts',
    breaks: 'a live map applies the changes of a restored store to the keys of the old one, until its check has ended',
    promises: ['M1'],
    aim: { programs: ['bank'], faults: ['unseen-restore'] },
    edits: [{ file: LIVE_FOLLOWER, from: '!this.#state.isContinuedBy(event)', to: 'false' }],
  },
  {
    name: 'client-old-value-looks-missing',
    breaks: 'a typed watch says that a key was missing if its old value is compacted',
    promises: ['W7'],
    aim: { programs: ['audit'], faults: ['compact'] },
    edits: [
      { file: 'client/values/value-watch.js', from: "type === 'put' && kv.version === 1", to: 'prevKv === null' },
    ],
  },
  {
    name: 'client-typed-watch-skips-rest-of-batch',
    breaks: 'a typed watch that is resumed from nextRevision misses the rest of a transaction',
    promises: ['W6'],
    aim: { programs: ['audit'], faults: ['crash', 'cut'] },
    edits: [
      {
        file: WATCH,
        from: 'this.#unhandledRevision = this.#followingRevision;',
        to: 'this.#unhandledRevision = undefined;',
      },
    ],
  },
  {
    name: 'client-map-always-connected',
    breaks: 'a live map claims to be in touch with a store that it cannot reach',
    promises: ['M4'],
    aim: { programs: ['settings'], faults: ['cut'] },
    edits: [{ file: LIVE_MAP, from: 'this.#isConnected === isConnected ||', to: 'true ||' }],
  },
  {
    name: 'client-map-stops-silently',
    breaks: 'a live map emits no error after a revoked permission',
    promises: ['M6'],
    aim: { programs: ['revoked'], faults: ['reset'], logins: ['simple', 'jwt'] },
    edits: [{ file: LIVE_MAP, from: "tellStopped(this, 'a live map', 'WARN_LIVE_MAP_STOPPED', failure);", to: ';' }],
  },
  {
    name: 'client-map-stops-silently-at-signal',
    breaks: 'a live map goes stale without an event when its signal fires',
    promises: ['M4'],
    aim: { programs: ['patient'], faults: ['shutdown'] },
    edits: [{ file: LIVE_MAP, from: 'failure === null && !isSignalled', to: 'failure === null' }],
  },
  {
    name: 'client-rounds-long-integers',
    breaks: 'integers of more than 21 digits are rounded',
    promises: ['V3'],
    aim: { programs: ['update'], faults: ['reset'] },
    edits: [{ file: 'client/values/formats.js', from: '{16,}', to: '{16,21}' }],
  },
  {
    name: 'client-update-drops-fields',
    breaks: 'update drops the fields that its schema does not know',
    promises: ['T3'],
    aim: { programs: ['update'], faults: ['reset'] },
    edits: [{ file: 'client/values/stm.js', from: 'this.#shownWhole.has(name) ? value', to: 'true ? value' }],
  },
  {
    name: 'client-computed-value-drops-fields',
    breaks: 'update drops unknown fields if its schema computes a value, such as the time',
    promises: ['T3'],
    aim: { programs: ['update'], faults: ['reset'] },
    edits: [
      {
        file: 'client/values/unknown-fields.js',
        from: 'await search(groups);',
        to: 'return [];',
      },
      { file: 'client/values/unknown-fields.js', from: 'of TRIALS', to: 'of []' },
    ],
  },
  {
    name: 'client-try-joins-queue',
    breaks: 'a call with waitMs 0 joins the queue, where its key refuses others while nobody holds the lock',
    promises: ['L3'],
    aim: { programs: ['order'], faults: ['reset'] },
    edits: [{ file: PLACE, from: 'this.join(value, wait)', to: 'this.join(value, true)' }],
  },
  {
    name: 'client-late-campaign-overwrites',
    breaks: 'a late attempt to campaign replaces the value that the leader has proclaimed since',
    promises: ['E5'],
    aim: { programs: ['proclaim'], faults: ['late'], logins: ['none'] },
    edits: [{ file: PLACE, from: 'failure: reads', to: 'failure: waits && value ? [put, ...reads] : reads' }],
  },
  {
    name: 'client-late-registration-overwrites',
    breaks: 'a late attempt of a registration undoes a later update',
    promises: ['R2'],
    aim: { programs: ['register'], faults: ['late'], logins: ['none'] },
    edits: [
      { file: 'client/values/registration.js', from: "Compare.modRevision(this.#key, '=', this.#modRevision)", to: '' },
    ],
  },
  {
    name: 'client-late-join-holds-lock',
    breaks: 'a late attempt to lock a Mutex holds the lock for nobody',
    promises: ['L1'],
    aim: { programs: ['single'], faults: ['late'], logins: ['none'] },
    edits: [{ file: PLACE, from: '.#sweep();', to: ';' }],
  },
  {
    name: 'client-never-dials-again',
    breaks: 'a client behind a load balancer stays with a member that is cut off',
    promises: ['C10'],
    aim: { programs: ['patient'], faults: ['balancer'] },
    edits: [{ file: REDIALER, from: "health === 'healthy'", to: 'false' }],
  },
  {
    name: 'client-trusts-idle-connection',
    breaks: 'a write is lost on a connection that a NAT has forgotten',
    promises: ['C11'],
    aim: { programs: ['patient'], faults: ['nat'] },
    edits: [{ file: REDIALER, from: 'this.#options.idleMs', to: 'undefined' }],
  },
  {
    name: 'client-close-cancels-release',
    breaks: 'close() cancels the release of a lock, so that the next holder waits for the whole TTL',
    promises: ['C12'],
    aim: { programs: ['patient'], faults: ['shutdown'] },
    edits: [{ file: 'client/calls/shutdown.js', from: 'if (this.#tasks === 0)', to: '' }],
  },
  {
    name: 'client-close-releases-running-lock',
    breaks: 'close() releases a lock whose function still runs',
    promises: ['C12'],
    aim: { programs: ['patient'], faults: ['shutdown'] },
    edits: [
      {
        file: WITH_LOCK,
        from: 'let isInTouch = true;',
        to: "let isInTouch = true; session.signal.addEventListener('abort', () => session.close());",
      },
    ],
  },
  {
    name: 'client-once-by-lock',
    breaks: 'a job that only tries a lock runs a tick again on a replica whose clock is behind',
    promises: ['J1'],
    aim: { programs: ['job'], faults: ['fast-clock', 'slow-clock'] },
    edits: asOnce(`return this.withLock(name, work, { waitMs: 0 })
      .then(() => true, (err) => (err.code === 'ERR_LOCKED' ? false : Promise.reject(err)));`),
  },
  {
    name: 'client-once-by-leader',
    breaks: 'a job that only the leader runs misses the ticks during a change of leader',
    promises: ['J2'],
    aim: { programs: ['job'], faults: ['cut'] },
    edits:
      asOnce(`const lead = ({ signal }) => new Promise((end) => (this.term = signal).addEventListener('abort', end));
      this.campaign ??= this.withLeadership(name, '', lead, { ttl: 3 }).catch(() => (this.campaign = null));
      this.started ??= new Promise((start) => this.caller.core.env.timers.set(200, start));
      return this.started.then(() => this.term?.aborted === false && (work({ signal: this.term }), true));`),
  },
  {
    name: 'client-semaphore-by-count',
    breaks: 'callers that count the holders and then register all find a free slot',
    promises: ['N1'],
    aim: { programs: ['semaphore'], faults: ['reset'] },
    edits: [
      {
        file: NAMESPACE,
        from: 'return await withLock(this, semaphore(name, count), work, options);',
        to: `if ((await this.get(name + '/', { prefix: true })).count >= count) return;
          const slot = await this.register(name + '/' + this.caller.core.env.rng.u32(), '', { ttl: options.ttl });
          const guard = () => Compare.version(name, '<', 0);
          return await work({ signal: this.caller.closed, guard }).finally(() => slot.close());`,
      },
      { file: NAMESPACE, from: 'import { scan }', to: "import { Compare } from './messages/ops.js'; import { scan }" },
    ],
  },
  {
    name: 'client-bulk-repeats-blindly',
    breaks: 'a late attempt of a bulk write replaces a later value',
    promises: ['B2'],
    aim: { programs: ['bulk'], faults: ['late'] },
    edits: [{ file: 'client/values/put-all-sender.js', from: '...guard, ...unchanged', to: '...guard' }],
  },
  {
    name: 'client-bulk-overtakes-itself',
    breaks: 'two batches of a bulk write that have the same key are sent at once',
    promises: ['B2'],
    aim: { programs: ['bulk'], faults: ['crash', 'reset'] },
    edits: [{ file: 'client/values/put-all.js', from: 'await Promise.all(earlier);', to: '' }],
  },
  {
    name: 'client-bulk-hides-doubt',
    breaks: 'a bulk write reports a batch whose response was lost as not written',
    promises: ['B1'],
    aim: { programs: ['bulk'], faults: ['cut'] },
    edits: [{ file: 'client/values/put-all.js', from: 'sender.written + sender.inDoubt', to: 'sender.written' }],
  },
  {
    name: 'client-nested-locks-deadlock',
    breaks: 'nested locks wait for each other for ever',
    promises: ['C1'],
    aim: { programs: ['crossed'], faults: ['reset'] },
    edits: asNestedLocks('[name].flat()'),
  },
  {
    name: 'client-nested-locks-guard',
    breaks: 'the guard of an inner lock holds after the outer lock was lost',
    promises: ['L14', 'L7'],
    aim: { programs: ['names'], faults: ['reset'] },
    edits: asNestedLocks('[name].flat().sort()'),
  },
];
