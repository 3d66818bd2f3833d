import type { Rpc } from '../../../../src/base/wire/index.js';
import { Auth } from '../../../../src/base/wire/index.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Status, StreamRoute, UnaryRoute } from '../../../../src/store/rpc/index.js';
import { Router } from '../../../../src/store/rpc/index.js';
import { writeFile } from '../../../../src/store/server/data-dir/markers.js';
import { FakeStream, FakeUnary } from '../../rpc/support/fake.js';

export const TOKEN_KINDS = ['simple', 'jwt'] as const;
export type TokenKind = (typeof TOKEN_KINDS)[number];

export const TOKEN_TTL_MS = 20_000;
export const JWT_SECRET = 'a secret of the test';
const KEY_FILE = '/keys/jwt';
const WITHIN_MS = 30_000;

export interface OpenStream<Req, Res> {
  send(request: Partial<Req>): void;
  received(): Res[];
  status(): Status | null;
  /** Whether the process that serves the stream still runs. */
  isServed(): boolean;
}

/**
 * Three simulated members with the default settings for access, and with the user root, whose password is `root`. Calls go through the
 * members' routers. A member that misses a few entries needs a snapshot.
 */
export class AccessCluster {
  readonly sim: SimCluster;
  readonly #routers = new Map<SimNode, Router>();
  rootPassword = 'root';
  #isEnabled = false;

  constructor(kind: TokenKind, seed = 1) {
    const authToken = kind === 'simple' ? kind : `jwt,sign-method=HS256,priv-key=${KEY_FILE},ttl=${TOKEN_TTL_MS}ms`;
    this.sim = new SimCluster({
      seed,
      driftPpm: 0,
      net: { maxDelayUs: 500, slowOneIn: 0 },
      disk: { syncUs: [50, 2000] },
      config: { authToken, authTokenTtlMs: TOKEN_TTL_MS, snapshotCount: 3, snapshotCatchUpEntries: 0 },
      tuning: { flushIntervalMs: 2, walSegmentBytes: 4096 },
    });
    for (const node of this.sim.nodes) {
      writeKey(node);
      node.serveClients((member, env) =>
        this.#routers.set(node, new Router(member, env, { watchProgressMs: 600_000 })),
      );
    }
    this.sim.startAll();
    this.settle();
    this.admin(Auth.UserAdd, { name: 'root', password: 'root' });
    this.admin(Auth.UserGrantRole, { user: 'root', role: 'root' });
  }

  get nowMs(): number {
    return this.sim.engine.now / 1000;
  }

  get leader(): SimNode {
    this.until('a member leads', () => this.sim.leader() !== null);
    return this.sim.leader()!;
  }

  get follower(): SimNode {
    return this.sim.nodes.findLast((node) => node !== this.leader)!;
  }

  setAuth(isEnabled: boolean): void {
    this.admin(isEnabled ? Auth.AuthEnable : Auth.AuthDisable, {});
    this.#isEnabled = isEnabled;
  }

  /** @returns the response, or the text of the error */
  call<Req, Res>(node: SimNode, token: string | undefined, rpc: Rpc<Req, Res>, request: Partial<Req>): Res | string {
    const call = new FakeUnary(rpc.request.encode(rpc.request.make(request) as never), token ? { token } : {});
    const router = this.#routers.get(node)!;
    node.enter(() => router.unary(router.at(rpc.path) as UnaryRoute, call));
    this.until(`${node.name} responds to ${rpc.name}`, () => call.answers > 0);
    return call.status?.message ?? rpc.response.decode(call.response!);
  }

  /** Makes a call as root at the leader, which must succeed. */
  admin<Req, Res>(rpc: Rpc<Req, Res>, request: Partial<Req>): Res {
    const token = this.#isEnabled ? this.logIn('root', this.rootPassword) : undefined;
    return succeeded(this.call(this.leader, token, rpc, request));
  }

  logIn(name: string, password: string): string {
    return succeeded(this.call(this.leader, undefined, Auth.Authenticate, { name, password })).token;
  }

  open<Req, Res>(node: SimNode, token: string | undefined, rpc: Rpc<Req, Res>): OpenStream<Req, Res> {
    const call = new FakeStream(token ? { token } : {});
    const router = this.#routers.get(node)!;
    const { member } = node;
    node.enter(() => router.stream(router.at(rpc.path) as StreamRoute, call));
    return {
      send: (request) => node.enter(() => call.push(rpc.request.encode(rpc.request.make(request) as never))),
      received: () => call.sent.map((bytes) => rpc.response.decode(bytes)),
      status: () => call.status,
      isServed: () => node.member === member,
    };
  }

  /** Cuts a member off its peers. Its clients stay connected. */
  isolate(node: SimNode): void {
    for (const { name } of this.sim.nodes) {
      this.sim.net.cut(node.name, name);
      this.sim.net.cut(name, node.name);
      this.sim.net.breakConns(node.name, name);
    }
  }

  heal(): void {
    this.sim.net.healAll();
    this.settle();
  }

  restart(node: SimNode): void {
    node.crash('none');
    node.start();
    this.settle();
  }

  /** Waits until these members serve, follow the leader, and have applied its whole log. */
  settle(nodes: readonly SimNode[] = this.sim.nodes): void {
    this.until('the members catch up with a leader', () => {
      const leader = this.sim.leader()?.member?.inside.raft;
      return nodes.every(({ ready, member }) => {
        const raft = member?.inside.raft;
        return ready && leader !== undefined && raft?.leader === leader.id && raft.appliedIndex === leader.lastIndex;
      });
    });
  }

  until(what: string, isDone: () => boolean): void {
    const failure = () => this.sim.nodes.find((node) => node.failure !== null)?.failure;
    if (!isDone()) this.sim.run(WITHIN_MS, () => isDone() || failure() !== undefined);
    if (failure() !== undefined) throw failure();
    if (!isDone()) throw new Error(`expected that ${what}, but that has not happened after ${WITHIN_MS / 1000} s`);
  }
}

export function succeeded<Res>(outcome: Res | string): Res {
  if (typeof outcome === 'string') throw new Error(outcome);
  return outcome;
}

function writeKey({ disk }: SimNode): void {
  disk.mkdirp('/keys');
  writeFile(disk, KEY_FILE, JWT_SECRET);
  disk.fsyncDir('/keys');
  disk.fsyncDir('/');
}
