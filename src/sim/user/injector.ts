import { AsyncResource } from 'node:async_hooks';
import { LeaseGrantRequest } from '../../base/wire/index.js';
import type { KeelClient } from '../../client/index.js';
import { methodOf, requestText } from '../report/wire-words.js';
import type { ClientStage } from '../stage/client-stage.js';
import type { Fault, FaultKind } from './api.js';
import type { Message } from './call-tap.js';
import { CallTap } from './call-tap.js';
import { EFFECTS } from './effects.js';
import type { Target } from './schedules.js';
import type { SimProcess } from './sim-process.js';

const RESTART_MS = 1000;
/** By default a fault outlasts the client's timeout of 10 s, and by this margin each lease of up to two minutes. */
const LONG_MS = { min: 11_000, margin: 3000, ttlMax: 120_000 };
/** These faults lose the answer that is on its way. */
const LOSE_ANSWER: readonly FaultKind[] = ['cut', 'disconnect', 'member-crash'];

const MOMENTS = {
  'before-request': 'before its request leaves',
  'before-answer': 'before it gets the answer',
  'after-answer': 'just after it has got the answer',
};

/** A fault that has really struck. */
export interface Struck {
  readonly fault: Fault;
  readonly process: string;
  readonly startMs: number;
  readonly endMs: number;
  /** The request at which it struck, in the words of the recorder. */
  readonly request: string | null;
}

/** Counts the calls of the processes, and strikes with the faults of a schedule when their call or their time has come. */
export class Injector {
  readonly struck: Struck[] = [];
  readonly #stage: ClientStage;
  readonly #operator: KeelClient;
  /** Maps each fault that still waits to the number of calls that it has counted. */
  readonly #waiting: Map<Fault, number>;
  readonly #running: Promise<void>[] = [];
  readonly #latest = new Map<string, SimProcess>();
  readonly #longMs = new Map<string, number>();
  readonly #answers = new Map<string, Target>();
  /** Faults start members and processes, whose code must not count as that of the victim. */
  readonly #outside = new AsyncResource('KeelSimFault', { requireManualDestroy: true });

  constructor(stage: ClientStage, faults: readonly Fault[], operator: KeelClient) {
    this.#stage = stage;
    this.#operator = operator;
    this.#waiting = new Map(faults.map((fault) => [fault, 0]));
  }

  /** The calls that the processes have made. */
  get targets(): Target[] {
    return [...this.#answers.values()];
  }

  async heal(): Promise<void> {
    this.#stage.heal();
    await Promise.all(this.#running);
  }

  /** Call it before the process makes a client. */
  attach(victim: SimProcess): void {
    const { name, life } = victim;
    this.#latest.set(name, victim);
    // The code that is running cannot be stopped, so a fault strikes when it has come to rest. Nothing leaves the process before.
    const strikeAtRest = (faults: readonly Fault[], message: Message): void => {
      if (faults.length === 0) return;
      tap.hold();
      void this.#stage.sleep(0).then(() => {
        for (const fault of faults) this.#strike(fault, victim, message);
        life.runFirst(() => tap.release());
      });
    };
    const tap: CallTap = new CallTap(victim.net, {
      onRequest: (message) => {
        if (!life.alive) return tap.hold();
        this.#noteLease(name, message);
        strikeAtRest(this.#due(name, 'before-request', message), message);
      },
      onAnswer: (message, deliver) => {
        this.#countAnswer(name, methodOf(message.path));
        const faults = this.#due(name, 'before-answer', message);
        for (const fault of faults) this.#strike(fault, victim, message);
        if (faults.some(({ kind }) => LOSE_ANSWER.includes(kind))) return message.conn.break('ECONNRESET');
        life.runFirst(() => {
          strikeAtRest(this.#due(name, 'after-answer', message), message);
          deliver();
        });
      },
    });
    victim.net = tap.net;
    for (const fault of this.#waiting.keys()) {
      if (fault.call === undefined && (fault.process ?? name) === name) this.#strikeLater(fault, name);
    }
  }

  /** Counts a call. @returns the faults that strike at it now */
  #due(name: string, moment: Fault['at'], message: Message): Fault[] {
    const due: Fault[] = [];
    const called = methodOf(message.path);
    for (const [fault, count] of this.#stage.isHealed ? [] : this.#waiting) {
      const { process = name, method = called, at = 'before-request', call, afterMs } = fault;
      if (process !== name || method !== called || at !== moment) continue;
      if (count + 1 !== call) this.#waiting.set(fault, count + 1);
      else if (afterMs) this.#strikeLater(fault, name);
      else due.push(fault);
    }
    for (const fault of due) this.#waiting.delete(fault);
    return due;
  }

  #strikeLater(fault: Fault, name: string): void {
    this.#waiting.delete(fault);
    void this.#stage.sleep(fault.afterMs ?? 0).then(() => this.#strike(fault, this.#latest.get(name)!, null));
  }

  #strike(fault: Fault, victim: SimProcess, message: Message | null): void {
    const stage = this.#stage;
    if (stage.isHealed) return;
    const { kind, at = 'before-request' } = fault;
    const { name } = victim;
    const { forMs = kind === 'crash' ? RESTART_MS : (this.#longMs.get(name) ?? LONG_MS.min) } = fault;
    const memberName = message?.conn.peer?.host ?? stage.cluster.leader()?.name;
    const member = Math.max(
      0,
      stage.cluster.nodes.findIndex((node) => node.name === memberName),
    );
    const struck = (text: string, lastsMs = 0): void => {
      // A compaction takes effect a little after its call.
      const call = kind === 'compact' ? null : message;
      const request = call?.request ? requestText(call.path, call.request) : null;
      this.struck.push({ fault, process: name, startMs: stage.now(), endMs: stage.now() + lastsMs, request });
      const duration = lastsMs > 0 ? ` for ${lastsMs / 1000} s` : '';
      const moment = call === null ? '' : ` (in a ${methodOf(call.path)} of ${name}, ${MOMENTS[at]})`;
      stage.recorder?.fault(text + duration + moment, lastsMs);
    };
    const strike = { stage, victim, member, forMs, operator: this.#operator, struck };
    this.#running.push(this.#outside.runInAsyncScope(() => EFFECTS[kind](strike).catch((err) => stage.fail(err))));
  }

  #noteLease(name: string, { path, request }: Message): void {
    if (methodOf(path) !== 'LeaseGrant') return;
    const ttlMs = 1000 * Number(LeaseGrantRequest.decode(request!).ttl);
    if (ttlMs <= LONG_MS.ttlMax)
      this.#longMs.set(name, Math.max(this.#longMs.get(name) ?? LONG_MS.min, ttlMs + LONG_MS.margin));
  }

  #countAnswer(process: string, method: string): void {
    if (this.#stage.isHealed) return;
    const key = `${method} ${process}`;
    this.#answers.set(key, { process, method, calls: (this.#answers.get(key)?.calls ?? 0) + 1 });
  }
}
