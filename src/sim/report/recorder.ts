import { GrpcCode } from '../../client/core/status.js';
import type { Connection, Dialer } from '../../client/core/transport.js';
import { Role } from '../../store/raft/index.js';
import type { Member } from '../../store/server/index.js';
import type { SimCluster } from '../env/cluster.js';
import type { SimNode } from '../env/node.js';
import type { Subject } from '../history/index.js';
import { AppliedWrites } from './applied-writes.js';
import type { ClientCall, FaultSpan, MemberSpan, MemberState, Recording } from './report.js';
import { decodeReply, decodeRequest, methodOf, replyText, requestText, subjectsOfRequest } from './wire-words.js';

/** Records one cluster and its clients. It schedules no event and draws no random number, so the run stays the same. */
export class Recorder {
  readonly #cluster: SimCluster;
  readonly #spans: MemberSpan[] = [];
  readonly #calls: ClientCall[] = [];
  readonly #faults: FaultSpan[] = [];
  readonly #current = new Map<string, { span: MemberSpan; member: Member | null }>();
  readonly #writes = new AppliedWrites();
  readonly #observed = new WeakSet<Member>();

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    cluster.engine.afterEvent.push(() => {
      for (const node of cluster.nodes) this.#sample(node);
    });
  }

  get nowMs(): number {
    return this.#cluster.engine.now / 1000;
  }

  recording(): Recording {
    for (const { span } of this.#current.values()) span.endMs = this.nowMs;
    this.#writes.resolve();
    return { endMs: this.nowMs, spans: this.#spans, calls: this.#calls, faults: this.#faults };
  }

  /** Records a fault that begins now. */
  fault(text: string, forMs = 0): void {
    this.#faults.push({ startMs: this.nowMs, endMs: this.nowMs + forMs, text });
  }

  /** Records a call that begins now. `end` records its end. */
  call(client: string, member: string, request: string, subjects: readonly Subject[]) {
    const startMs = this.nowMs;
    const call: ClientCall = {
      client,
      member,
      request,
      subjects,
      startMs,
      endMs: null,
      answer: 'no response yet',
      outcome: 'unknown',
    };
    this.#calls.push(call);
    const end = (outcome: ClientCall['outcome'], answer: string, revision?: number): void => {
      if (call.endMs === null) Object.assign(call, { endMs: this.nowMs, outcome, answer, revision });
    };
    return { call, end };
  }

  /** Returns a dialer that records each call and each message of a stream in the lane of `client`. */
  dialer(client: string, inner: Dialer): Dialer {
    return {
      dial: (endpoint) => this.#connection(client, endpoint.replace(/^https?:\/\/|:2379$/g, ''), inner.dial(endpoint)),
    };
  }

  #connection(client: string, member: string, inner: Connection): Connection {
    const record = (request: string, subjects: Subject[] = []) => this.call(client, member, request, subjects);
    const begin = (path: string, request: Buffer) =>
      record(requestText(path, request), subjectsOfRequest(methodOf(path), decodeRequest(path, request)));
    const writes = this.#writes;
    return {
      close: () => inner.close(),
      unary(path, request, options, done) {
        const { call: recorded, end } = begin(path, request);
        const call = inner.unary(path, request, writes.follow(recorded, options), (status, reply) => {
          if (reply !== null) end('ok', replyText(path, reply), decodeReply(path, reply)?.header?.revision);
          else if (status.sent && INDEFINITE.includes(status.code))
            end('unknown', `outcome unknown: ${status.message}`);
          else end('fail', `rejected: ${status.message}`);
          done(status, reply);
        });
        return {
          cancel() {
            end('unknown', 'outcome unknown: canceled by the client');
            call.cancel();
          },
        };
      },
      stream(path, options, handlers) {
        const name = `${methodOf(path)} stream`;
        const watched: Subject[] = [];
        const stream = inner.stream(path, options, {
          message(reply) {
            const { events = [], canceled } = decodeReply(path, reply) ?? {};
            const keys = canceled ? watched.slice(-1) : events.map(({ kv }) => ({ key: kv!.key }));
            record(name, keys).end('ok', replyText(path, reply));
            handlers.message(reply);
          },
          end(status) {
            if (status.code !== GrpcCode.OK) record(name).end('fail', `ended: ${status.message}`);
            handlers.end(status);
          },
        });
        return {
          send(request) {
            const { call, end } = begin(path, request);
            watched.push(...call.subjects);
            end('ok', '');
            stream.send(request);
          },
          finish: () => stream.finish(),
          cancel: () => stream.cancel(),
          pause: () => stream.pause(),
          resume: () => stream.resume(),
        };
      },
    };
  }

  #sample(node: SimNode): void {
    const { name, member } = node;
    if (member !== null && !this.#observed.has(member)) {
      this.#observed.add(member);
      this.#writes.observe(member);
    }
    const before = this.#current.get(name);
    if (before === undefined && member === null) return;
    const state = stateOf(node);
    const term = member?.inside.raft.term ?? 0;
    if (before?.span.state === state && before.span.term === term) return;
    if (before !== undefined) before.span.endMs = this.nowMs;
    const restarts = before?.member === null;
    const change = restarts ? 'restarts' : state === 'down' && node.lostPower ? 'loses power' : CHANGES[state];
    const span: MemberSpan = {
      member: name,
      state,
      term,
      startMs: this.nowMs,
      endMs: this.nowMs,
      text: `${change} ${raftText((member ?? before?.member) as Member)}`,
      isNotable: restarts || state === 'leader' || state === 'down',
    };
    this.#spans.push(span);
    this.#current.set(name, { span, member });
  }
}

/** A request that was sent and has ended with one of these codes may still take effect. */
const INDEFINITE: readonly number[] = [
  GrpcCode.CANCELLED,
  GrpcCode.UNKNOWN,
  GrpcCode.DEADLINE_EXCEEDED,
  GrpcCode.UNAVAILABLE,
];

const CHANGES: Readonly<Record<MemberState, string>> = {
  leader: 'leads',
  follower: 'follows',
  learner: 'follows as a learner',
  candidate: 'campaigns',
  leaderless: 'knows no leader',
  paused: 'is paused',
  down: 'goes down',
};

function stateOf({ member, paused }: SimNode): MemberState {
  if (member === null) return 'down';
  if (paused) return 'paused';
  const { role, leader, isLearner } = member.inside.raft;
  if (role === Role.Leader) return 'leader';
  if (role === Role.Candidate) return 'candidate';
  if (leader === 0n) return 'leaderless';
  return isLearner ? 'learner' : 'follower';
}

function raftText(member: Member): string {
  const { term, lastIndex, log, commitIndex } = member.inside.raft;
  return `in term ${term} (last index ${lastIndex}, synced ${log.stable}, committed ${commitIndex})`;
}
