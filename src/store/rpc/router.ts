import type { LimitRule } from '../../base/store/client-limits.js';
import { AssertionError } from '../../base/util/assert.js';
import { CallTable } from '../../base/util/collections/call-table.js';
import type { Env, Timers, Tracer } from '../../base/util/interfaces/env.js';
import { nullLogger } from '../../base/util/interfaces/log.js';
import type { Rpc } from '../../base/wire/index.js';
import {
  decodeRequest,
  Health,
  KV,
  TOP_LIMIT_MAX,
  TopMember,
  TopResponse,
  TxnTooLarge,
  WireError,
} from '../../base/wire/index.js';
import type { MemberApi } from '../server/index.js';
import type { ResponseEnv, StreamCall, UnaryCall } from './call.js';
import type { Status } from './errors.js';
import { Code, RPC_STATUS, SERVER_STATUS, statusOf, undecodable, unknownPath } from './errors.js';
import { Audit } from './interceptors/audit/audit.js';
import { AuditedCall } from './interceptors/audit/audited-call.js';
import { CallMetrics, ClientVersions } from './interceptors/call-metrics.js';
import { CutOffs } from './interceptors/cut-offs.js';
import { Failover } from './interceptors/failover/failover.js';
import { needsLeader, retriesElsewhere } from './interceptors/failover/retried.js';
import { LeaderCheck } from './interceptors/leader-check.js';
import { Limiter } from './interceptors/limits/limiter.js';
import type { SlowCalls } from './interceptors/slow-calls.js';
import { StreamTrace } from './interceptors/stream-trace.js';
import { CallMeter } from './interceptors/top/call-meter.js';
import { Traffic } from './interceptors/top/traffic.js';
import { startSpan } from './interceptors/tracing/call-span.js';
import { authRoutes } from './services/auth.js';
import { backupRoutes } from './services/backup.js';
import { batchRoutes } from './services/batch.js';
import { clusterRoutes } from './services/cluster.js';
import { electionRoutes } from './services/election.js';
import { healthRoutes } from './services/health.js';
import { kvRoutes } from './services/kv.js';
import { leaseRoutes } from './services/lease.js';
import { limitRoutes, reportLimits } from './services/limit.js';
import { lockRoutes } from './services/lock.js';
import { maintenanceRoutes } from './services/maintenance.js';
import { quotaRoutes, reportUses } from './services/quota.js';
import type { Reflector } from './services/reflection.js';
import { reflectionRoutes } from './services/reflection.js';
import type { RestartFindings } from './services/restart.js';
import { restartRoutes } from './services/restart.js';
import type { Route, StreamContext, StreamRoute, UnaryRoute } from './services/route.js';
import { topRoutes } from './services/top.js';
import { usageRoutes } from './services/usage.js';
import { watchRoutes } from './services/watch.js';

export interface RouterOptions {
  /** --watch-progress-notify-interval, ms. */
  readonly watchProgressMs: number;
  /** --auth-recheck-watches; default true */
  readonly recheckWatches?: boolean;
  /** --client-failover; default true */
  readonly clientFailover?: boolean;
  /** --client-limits; default none */
  readonly configuredLimits?: readonly LimitRule[];
  /** Receives the lines of the audit log; default none */
  readonly auditSink?: (line: string) => void;
  /** --metrics=extensive: measures the duration of calls; default false */
  readonly timeCalls?: boolean;
  /** Logs slow unary calls; default none */
  readonly slowCalls?: SlowCalls;
  /** --enable-distributed-tracing: makes the spans of calls; default none */
  readonly tracer?: Tracer;
  /** Loads the schema for gRPC reflection; default: no reflection */
  readonly reflection?: () => Promise<Reflector>;
  /** Serves Keel.CheckRestart; default: the rpc is unimplemented */
  readonly checkRestart?: () => Promise<RestartFindings>;
  /** Called when `isOutOfService` has become true. */
  readonly onOutOfService?: () => void;
}

type RouterEnv = Pick<Env, 'rng' | 'timers' | 'fatal' | 'clock'> & Partial<Pick<Env, 'log'>>;

const INTERNAL_ERROR: Status = {
  code: Code.INTERNAL,
  message: 'keel: the request failed; the log of the member says why',
};
const PROGRESS_MS_MIN = 100;

/**
 * Finds the route of a call by its path, and checks the call before its handler runs, in the order of etcd's interceptors:
 * decoding, learner, client-api-version, leader. A member that is cut off may then send the call away. The limits on its client come last.
 */
export class Router implements StreamContext {
  readonly #member: MemberApi;
  readonly #env: RouterEnv;
  readonly #options: RouterOptions;
  readonly #routes = new Map<string, Route>();
  readonly #services = new Set<string>();
  readonly #metricsByRoute = new Map<Route, CallMetrics>();
  readonly clientVersions = { unary: new ClientVersions(), stream: new ClientVersions() };
  /** Connections closed by the transports for a client's misbehaviour. */
  readonly cutOffs = new CutOffs();
  readonly #streams = new CallTable<{ readonly call: StreamCall; readonly trace: StreamTrace }>();
  #lastStream = 0;
  readonly #leaderCheck: LeaderCheck;
  readonly #failover: Failover | null;
  readonly defer = (fn: () => void): void => this.#env.timers.defer(fn);
  readonly responseEnv: ResponseEnv;
  readonly limiter: Limiter;
  readonly #audit: Audit | null;
  readonly #traffic: Traffic;
  #stopped = false;

  constructor(member: MemberApi, env: RouterEnv, options: RouterOptions) {
    this.#member = member;
    this.#env = env;
    this.#options = options;
    this.responseEnv = {
      failed: this.failed,
      timers: env.timers,
      log: (env.log ?? nullLogger).with({ caller: 'store/rpc/router.ts' }),
    };
    this.#leaderCheck = new LeaderCheck(member, env.timers);
    const { auditSink } = options;
    this.#audit = auditSink === undefined ? null : new Audit(member, env.clock, auditSink);
    this.#traffic = new Traffic(env.clock, () => member.members().length);
    member.traffic.report = (sort) => this.#trafficReport(sort);
    const partsEnv = { clock: env.clock, timers: env.timers, log: this.responseEnv.log };
    this.#failover = options.clientFailover === false ? null : new Failover(member, partsEnv);
    this.limiter = new Limiter(member, partsEnv, options.configuredLimits ?? []);
    this.limiter.table.onChanged = () => this.#limitsChanged();
    member.rules.watchLimits((limits) => this.limiter.table.setTemporary(limits));
    member.traffic.limit = (request) => reportLimits(member, this.limiter.table, request);
    member.traffic.quota = (max, cb) => reportUses(member, max, cb);
    const leaveService = (status: Status) => (): void => {
      this.#endStreams(status);
      options.onOutOfService?.();
    };
    member.onDiverged = leaveService(RPC_STATUS.diverged);
    member.onPathLost = leaveService(RPC_STATUS.pathLost);
    const built = [
      kvRoutes,
      batchRoutes(this),
      watchRoutes,
      leaseRoutes,
      clusterRoutes,
      maintenanceRoutes,
      authRoutes,
      healthRoutes,
      lockRoutes,
      backupRoutes,
      usageRoutes,
      electionRoutes,
      topRoutes,
      limitRoutes,
      quotaRoutes,
      restartRoutes(options.checkRestart),
      options.reflection === undefined ? [] : reflectionRoutes(options.reflection),
    ].flat();
    for (const route of built) {
      this.#routes.set(route.rpc.path, route);
      this.#services.add(route.rpc.service);
    }
  }

  get routes(): Iterable<Route> {
    return this.#routes.values();
  }

  callMetrics(route: Route): CallMetrics {
    let callMetrics = this.#metricsByRoute.get(route);
    if (callMetrics === undefined) {
      const { timeCalls = false, slowCalls = null } = this.#options;
      callMetrics = new CallMetrics(route.rpc, this.#env.clock.now, this.#traffic, timeCalls, slowCalls);
      this.#metricsByRoute.set(route, callMetrics);
    }
    return callMetrics;
  }

  /** @param path a request's :path */
  at(path: string): Route | undefined {
    return this.#routes.get(path);
  }

  /** Returns the status for an unknown path. */
  unknown(path: string): Status {
    return unknownPath(path, (name) => this.#services.has(name));
  }

  unary(route: UnaryRoute, call: UnaryCall): void {
    try {
      call.member = this.#member;
      call.env = this.responseEnv;
      this.#startSpan(route.rpc, call);
      call.identity = this.#member.guard.identityOf(call);
      call.meter = new CallMeter(this.#traffic, route.rpc, call);
      const request = decodeRequest(route.rpc.request, call.request, this.#member.limits) as never;
      call.decoded = request;
      if (this.#audit !== null) call = new AuditedCall(this.#audit, route.rpc, call);
      const { learner } = route;
      const forLearner = learner === true || (learner !== false && learner(request));
      const refused =
        this.#outOfService(route.rpc, call, request) ?? this.#refusal(call, this.clientVersions.unary, forLearner);
      if (refused !== null) call.refuse(refused);
      else if (this.#failover?.isCutOff) this.#runOrSendAway(this.#failover, route, request, call);
      else this.#run(route, request, call);
    } catch (err) {
      this.#refuseFor(err as Error, call);
    }
  }

  #startSpan(rpc: Rpc, call: UnaryCall | StreamCall): void {
    const { tracer } = this.#options;
    if (tracer !== undefined) call.span = startSpan(tracer, this.#env.clock, rpc, call);
  }

  #runOrSendAway(failover: Failover, route: UnaryRoute, request: never, call: UnaryCall): void {
    failover.admitUnary(route.rpc, request, call, () => this.#run(route, request, call));
  }

  #run(route: UnaryRoute, request: never, call: UnaryCall): void {
    try {
      if (this.limiter.limitCount === 0) route.run(this.#member, request, call);
      else this.#runWithinLimits(route, request, call);
    } catch (err) {
      this.#refuseFor(err as Error, call);
    }
  }

  #refuseFor(err: Error, call: UnaryCall): void {
    if (err instanceof TxnTooLarge) return call.refuse(RPC_STATUS.txnTooLarge);
    call.refuse(err instanceof WireError ? undecodable(err.message) : this.failed(err, call.remote));
  }

  #runWithinLimits(route: UnaryRoute, request: never, call: UnaryCall): void {
    this.limiter.admitUnary(route, request, call, () => route.run(this.#member, request, call));
  }

  stream(route: StreamRoute, call: StreamCall): void {
    try {
      call.member = this.#member;
      if (route.carriesCalls) {
        call.handlers = route.open(this.#member, call, this);
        return call.read();
      }
      this.#startSpan(route.rpc, call);
      call.identity = this.#member.guard.identityOf(call);
      const trace = new StreamTrace(route.rpc, call, this.#traffic, this.#audit);
      call.trace = trace;
      const refused = this.#stopped
        ? SERVER_STATUS.ERR_STOPPED
        : (this.#outOfService(route.rpc, call) ?? this.#refusal(call, this.clientVersions.stream, route.learner));
      const admit = (): void => {
        if (this.limiter.limitCount === 0) this.#open(route, call, trace);
        else this.limiter.admitStream(route, call, () => this.#open(route, call, trace));
      };
      if (refused !== null) call.end(refused);
      else if (this.#failover?.isCutOff) this.#failover.admitStream(route.rpc, call, admit);
      else admit();
    } catch (err) {
      call.end(this.failed(err as Error, call.remote));
    }
  }

  #open(route: StreamRoute, call: StreamCall, trace: StreamTrace): void {
    // The call may have ended, or the router stopped, while the limiter waited for the caller's name.
    if (call.hasEnded) return;
    if (this.#stopped) return call.end(SERVER_STATUS.ERR_STOPPED);
    call.handlers = route.open(this.#member, call, this);
    const id = ++this.#lastStream;
    this.#streams.set(id, { call, trace });
    call.onOver = () => {
      this.#streams.delete(id);
      this.#leaderCheck.delete(call);
      this.#failover?.closed(call);
    };
    this.#failover?.opened(route.rpc, call);
    if (isStreaming(route.rpc) && call.metadata('hasleader') === 'true') this.#leaderCheck.add(call);
    if (route.access !== 'root') return call.read();
    this.#member.guard.asRoot(call, { fail: (err) => call.end(statusOf(err)) }, () => call.read());
  }

  #limitsChanged(): void {
    for (const { call, trace } of [...this.#streams.values()]) this.limiter.endIfCutOff(trace.rpc, call);
    this.limiter.reschedule();
  }

  /** Encodes this member's report with as many rows as a client may ask for, so that the sum over all members misses few names. */
  #trafficReport(sort: string): Buffer {
    const streams = [...this.#streams.values()].map(({ trace }) => trace);
    const report = this.#traffic.report({ sort, limit: TOP_LIMIT_MAX }, streams);
    return TopResponse.encode({ ...report, members: [TopMember.make({ limits: this.limiter.table.list() })] });
  }

  /** A member that has diverged or has lost a path serves only gRPC's health service, which liveness probes use. */
  get isOutOfService(): boolean {
    return Boolean(this.#member.isDiverged || this.#member.hasLostPath);
  }

  #outOfService(rpc: Rpc, call: UnaryCall | StreamCall, request?: unknown): Status | null {
    if (!this.isOutOfService || rpc.service === Health.Check.service) return null;
    // Go's client repeats a read at its next endpoint after any UNAVAILABLE, but a write only after one text.
    const isWrite = request !== undefined && rpc.path !== KV.Range.path && needsLeader(rpc, request);
    if (isWrite && this.#failover !== null && retriesElsewhere(call)) return RPC_STATUS.sentAway;
    return this.#member.hasLostPath ? RPC_STATUS.pathLost : RPC_STATUS.diverged;
  }

  #refusal(call: UnaryCall | StreamCall, versions: ClientVersions, forLearner: boolean): Status | null {
    if (!forLearner && this.#member.isLearner) return SERVER_STATUS.ERR_NOT_SUPPORTED_FOR_LEARNER;
    const version = call.metadata('client-api-version');
    if (version !== undefined && !isUtf8(version)) return RPC_STATUS.invalidClientApiVersion;
    versions.count(version);
    if (!this.#member.hasLeader && call.metadata('hasleader') === 'true') return SERVER_STATUS.ERR_NO_LEADER;
    return null;
  }

  /**
   * Logs and counts an exception that was thrown while a client was served. A failed assertion stops the member instead:
   * its state may be inconsistent.
   * @returns the status for the call
   */
  readonly failed = (err: Error, remote = ''): Status => {
    if (err instanceof AssertionError) this.#env.fatal(err);
    else this.cutOffs.noteError(err, remote, this.responseEnv.log, this.#env.clock.now());
    return INTERNAL_ERROR;
  };

  get recheckWatches(): boolean {
    return this.#options.recheckWatches ?? true;
  }

  get timers(): Timers {
    return this.#env.timers;
  }

  /** Returns the interval plus up to 10 %, so that not all streams are notified at once. */
  watchProgressMs(): number {
    const interval = Math.max(this.#options.watchProgressMs, PROGRESS_MS_MIN);
    return interval + this.#env.rng.below(Math.max(1, Math.floor(interval / 10)));
  }

  /**
   * Ends the open streams, and refuses new ones. Unary calls are still served, since a client may have sent them before it
   * received the GOAWAY.
   */
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#leaderCheck.stop();
    this.#failover?.stop();
    this.limiter.stop();
    this.#endStreams(SERVER_STATUS.ERR_STOPPED);
  }

  #endStreams(status: Status): void {
    for (const { call } of [...this.#streams.values()]) call.end(status);
    this.#streams.clear();
  }
}

/** Whether the client sees the rpc as a stream. Lock and Campaign are streams only to the transport (waiter.ts). */
function isStreaming({ clientStreaming, serverStreaming }: Rpc): boolean {
  return clientStreaming || serverStreaming;
}

const ASCII = /^[ -~]*$/;
const REPLACEMENT = '\ufffd';

/** Whether a latin1 string has the bytes of valid UTF-8. */
function isUtf8(value: string): boolean {
  return ASCII.test(value) || !Buffer.from(value, 'latin1').toString('utf8').includes(REPLACEMENT);
}
