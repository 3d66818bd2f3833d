/** Draws logins, changes of users and roles, open streams, restarts and snapshots, and compares what each caller gets with a model. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { WatchRequest, WatchResponse } from '../../../src/base/wire/index.js';
import { Auth, KV, Lease, Watch, WatchCreateRequest, WatchKind } from '../../../src/base/wire/index.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import { check } from '../../support/vitest/fc.js';
import type { OpenStream, TokenKind } from './support/access-cluster.js';
import { AccessCluster, TOKEN_KINDS, TOKEN_TTL_MS } from './support/access-cluster.js';
import { perm, READWRITE } from './support/story.js';

const USERS = ['ann', 'bob'] as const;
const KEYS = ['a', 'b'] as const;
/** A loss of access that is shorter must not end a watcher, and one that is longer must, ms. */
const [SHORT_LOSS_MS, LONG_LOSS_MS] = [1700, 2300];

const user = fc.constantFrom(...USERS);
const key = fc.constantFrom(...KEYS);
const node = fc.nat(2);
/** Counts back from the newest login. */
const login = fc.nat(3);
const step = fc.oneof(
  { weight: 2, arbitrary: fc.record({ do: fc.constant('log in'), user }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('watch'), login, node }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('call'), login, node, key }) },
  { weight: 5, arbitrary: fc.record({ do: fc.constant('put'), key }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('revoke or grant'), user, key }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constantFrom('new password', 'delete and add'), user }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constantFrom('add another role', 'switch auth') }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('wait'), ms: fc.constantFrom(500, 2500, TOKEN_TTL_MS + 1000) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constantFrom('cut or heal', 'cut or heal', 'restart') }) },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

interface ModelLogin {
  readonly user: string;
  readonly token: string;
  readonly at: number;
  stands: boolean;
  /** A member may have forgotten or missed this simple token. */
  mayBeUnknown: boolean;
}

interface ModelWatcher {
  readonly stream: OpenStream<WatchRequest, WatchResponse>;
  readonly node: SimNode;
  readonly login: ModelLogin | undefined;
  readonly key: string;
  readonly id: unknown;
  /** The revisions of the key since the watcher's start. */
  readonly written: number[];
  /** How many of them were written before the caller's last moment of access. */
  permitted: number;
  lostAt: number | null;
  /** The caller has been without access for so long, or its member was so far behind, that the watcher may have ended. */
  mayEnd: boolean;
  /** Its member was cut off, and so may have learnt late of a loss. */
  wasBehind: boolean;
}

class Run {
  readonly #cluster: AccessCluster;
  readonly #kind: TokenKind;
  readonly #granted = new Set<string>();
  readonly #logins: ModelLogin[] = [];
  readonly #watchers: ModelWatcher[] = [];
  #isEnabled = false;
  #isolated: SimNode | null = null;
  #roles = 0;

  constructor(kind: TokenKind, seed: number) {
    this.#kind = kind;
    const cluster = new AccessCluster(kind, seed);
    this.#cluster = cluster;
    for (const name of USERS) {
      cluster.admin(Auth.RoleAdd, { name });
      this.#addUser(name);
      for (const key of KEYS) this.#revokeOrGrant(name, key);
    }
  }

  play(step: Step): void {
    const cluster = this.#cluster;
    switch (step.do) {
      case 'log in': {
        if (!this.#isEnabled) break;
        const token = cluster.logIn(step.user, 'p');
        const mayBeUnknown = this.#kind === 'simple' && this.#isolated !== null;
        this.#logins.unshift({ user: step.user, token, at: cluster.nowMs, stands: true, mayBeUnknown });
        break;
      }
      case 'watch':
        this.#watch(this.#logins[step.login], this.#reachable(step.node));
        break;
      case 'call':
        this.#call(this.#logins[step.login], this.#reachable(step.node), step.key);
        break;
      case 'put':
        this.#put(step.key);
        break;
      case 'revoke or grant':
        this.#revokeOrGrant(step.user, step.key);
        break;
      case 'new password':
        // Even the same password ends the logins.
        cluster.admin(Auth.UserChangePassword, { name: step.user, password: 'p' });
        this.#endLogins(step.user);
        break;
      case 'delete and add':
        cluster.admin(Auth.UserDelete, { name: step.user });
        this.#endLogins(step.user);
        this.#addUser(step.user);
        break;
      case 'add another role':
        cluster.admin(Auth.RoleAdd, { name: `other-${this.#roles++}` });
        break;
      case 'switch auth':
        this.#isEnabled = !this.#isEnabled;
        cluster.setAuth(this.#isEnabled);
        this.#forgetSimpleTokens();
        break;
      case 'wait':
        cluster.sim.run(step.ms);
        break;
      case 'cut or heal':
        if (this.#isolated === null) cluster.isolate((this.#isolated = cluster.follower));
        else this.#heal();
        break;
      case 'restart':
        this.#heal();
        cluster.restart(cluster.follower);
        this.#forgetSimpleTokens();
    }
    this.#judge();
  }

  finish(): void {
    this.#heal();
    for (const key of KEYS) this.play({ do: 'put', key });
    this.play({ do: 'wait', ms: 2500 });
    for (const watcher of this.#watchers) {
      if (hasEnded(watcher) || !watcher.stream.isServed()) continue;
      expect(watcher.lostAt, 'a watcher without access has not ended').toBe(null);
      expect(revisionsOf(watcher), 'an open watcher lacks events').toEqual(watcher.written);
    }
  }

  #judge(): void {
    const { nowMs } = this.#cluster;
    for (const watcher of this.#watchers) {
      const lostMs = nowMs - (watcher.lostAt ?? nowMs);
      const isBehind = watcher.node === this.#isolated;
      watcher.wasBehind ||= isBehind;
      const hasAccess = this.#mayRead(watcher.login, watcher.key);
      watcher.mayEnd ||= lostMs > SHORT_LOSS_MS;
      watcher.lostAt = hasAccess ? null : (watcher.lostAt ?? nowMs);
      if (hasAccess) watcher.permitted = watcher.written.length;
      const got = revisionsOf(watcher);
      expect(got, 'a watcher has skipped an event').toEqual(watcher.written.slice(0, got.length));
      expect(got.length, 'a watcher got a value without access').toBeLessThanOrEqual(watcher.permitted);
      if (!watcher.mayEnd) expect(hasEnded(watcher), 'a watcher has ended although it has access').toBe(false);
      if (!hasAccess && lostMs > LONG_LOSS_MS && !watcher.wasBehind && watcher.stream.isServed())
        expect(hasEnded(watcher), 'a watcher has outlived its access').toBe(true);
      // A member that is cut off learns late that the access is back.
      watcher.mayEnd ||= isBehind && !hasAccess;
    }
  }

  #mayRead(login: ModelLogin | undefined, key: string): boolean {
    return !this.#isEnabled || (login?.stands === true && this.#granted.has(`${login.user} ${key}`));
  }

  /** Whether the token is sure to be valid, if its login stands. */
  #isFresh(login: ModelLogin | undefined): boolean {
    return login !== undefined && !login.mayBeUnknown && this.#cluster.nowMs < login.at + TOKEN_TTL_MS - 1500;
  }

  #watch(login: ModelLogin | undefined, node: SimNode): void {
    // A stream that is opened while auth is off proves its token only when auth is turned on, and it may be invalid by then.
    const used = this.#isEnabled ? login : undefined;
    const stream = this.#cluster.open(node, used?.token, Watch.Watch);
    for (const [i, key] of KEYS.entries()) {
      stream.send({ kind: WatchKind.CREATE, request: WatchCreateRequest.make({ key }) });
      this.#cluster.until('the watch gets a response', () => stream.received().length > i);
      const { canceled, watchId: id } = stream.received()[i]!;
      if (!this.#mayRead(used, key)) expect(canceled, 'a watch was created without access').toBe(true);
      else if (this.#isFresh(used)) expect(canceled, 'a watch was rejected despite access').toBe(false);
      if (canceled) continue;
      this.#watchers.push({
        stream,
        node,
        login: used,
        key,
        id,
        written: [],
        permitted: 0,
        lostAt: null,
        mayEnd: false,
        wasBehind: false,
      });
    }
  }

  #call(login: ModelLogin | undefined, node: SimNode, key: string): void {
    const cluster = this.#cluster;
    const outcomes = [
      [cluster.call(node, login?.token, KV.Range, { key }), this.#mayRead(login, key)],
      [cluster.call(node, login?.token, Lease.LeaseGrant, { ttl: 3600 }), !this.#isEnabled || login?.stands === true],
    ] as const;
    for (const [outcome, isPermitted] of outcomes) {
      if (!isPermitted) expect(outcome, 'a call has succeeded without access').toBeTypeOf('string');
      else if (this.#isFresh(login)) expect(outcome, 'a call has failed despite access').toBeTypeOf('object');
    }
  }

  #put(key: string): void {
    const { revision } = this.#cluster.admin(KV.Put, { key }).header!;
    for (const watcher of this.#watchers) if (watcher.key === key) watcher.written.push(revision);
  }

  #revokeOrGrant(name: string, key: string): void {
    if (this.#granted.delete(`${name} ${key}`)) this.#cluster.admin(Auth.RoleRevokePermission, { role: name, key });
    else {
      this.#cluster.admin(Auth.RoleGrantPermission, { name, perm: perm(READWRITE, key) });
      this.#granted.add(`${name} ${key}`);
    }
  }

  #addUser(name: string): void {
    this.#cluster.admin(Auth.UserAdd, { name, password: 'p' });
    this.#cluster.admin(Auth.UserGrantRole, { user: name, role: name });
  }

  #endLogins(name: string): void {
    for (const login of this.#logins) login.stands &&= login.user !== name;
    this.#judge();
  }

  #forgetSimpleTokens(): void {
    for (const login of this.#logins) login.mayBeUnknown ||= this.#kind === 'simple';
  }

  #reachable(nth: number): SimNode {
    const nodes = this.#cluster.sim.nodes.filter((node) => node !== this.#isolated);
    this.#cluster.settle(nodes);
    return nodes[nth % nodes.length]!;
  }

  #heal(): void {
    this.#cluster.heal();
    this.#judge();
    this.#isolated = null;
  }
}

function revisionsOf({ stream, id }: ModelWatcher): number[] {
  const responses = stream.received().filter(({ watchId }) => watchId === id);
  return responses.flatMap(({ events }) => events.map(({ kv }) => kv!.modRevision));
}

function hasEnded({ stream, id }: ModelWatcher): boolean {
  return stream.status() !== null || stream.received().some(({ watchId, canceled }) => canceled && watchId === id);
}

test.each(TOKEN_KINDS)(
  'with %s tokens, no caller gets a value after its loss of access, and no watch skips one',
  (kind) => {
    const opening: Step[] = [{ do: 'switch auth' }, ...USERS.map((user) => ({ do: 'log in', user }) as const)];
    const property = fc.property(
      fc.nat(),
      fc.array(step, { minLength: 1, maxLength: 50, size: 'max' }),
      (seed, steps) => {
        const run = new Run(kind, seed);
        for (const next of [...opening, ...steps]) run.play(next);
        run.finish();
      },
    );
    check(property, { runs: 25 });
  },
);
