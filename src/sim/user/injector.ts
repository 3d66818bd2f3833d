import { AsyncResource } from 'node:async_hooks';
import type { Timers } from '../../base/util/interfaces/env.js';
import { Health, LeaseGrantRequest } from '../../base/wire/index.js';
import type { KeelClient } from '../../client/index.js';
import { methodOf, requestText } from '../report/wire-words.js';
import type { ClientStage } from '../stage/client-stage.js';
import type { Fault, FaultKind } from './api.js';
import type { Message } from './call-tap.js';
import { CallTap } from './call-tap.js';
import { EFFECTS } from './effects.js';
import { EXPIRY_MARGIN_MS, LeaseCoverage } from './lease-coverage.js';
import type { Counter, Target, Waits } from './schedules.js';
import type { SimProcess } from './sim-process.js';
import { RESTART_MS, visitor, wireKey } from './sim-process.js';
import { isInUserCode } from './user-line.js';

/** By default a fault outlasts the client's timeout of 10 s, and by this margin each lease of up to two minutes. */
const LONG_MS = { min: 11_000, margin: EXPIRY_MARGIN_MS, ttlMax: 120_000 };
/** These faults lose the answer that is on its way. */
const LOSE_ANSWER: readonly FaultKind[] = ['cut', 'disconnect', 'member-crash'];

const MOMENTS = {
  'before-request': 'before its request leaves',
  'before-answer': 'before it gets the response',
  'after-answer': 'just after it has got the response',
};

/** A fault that has really struck. */
export interface Struck {
  readonly fault: Fault;
  readonly process: string;
  readonly text: string;
  readonly startMs: number;
  readonly endMs: number;
  /** The request at which it struck, in the words of the recorder. */
  readonly request: string | null;
}

/** A timer of the program that is about to fire, or with a delay of 0 the result of real work. */
interface Wait {
  readonly delayMs: number;
  readonly line: string | undefined;
}

/** Counts the calls and the waits of the processes, and strikes with the faults of a schedule when their turn or their time has come. */
export class Injector {
  readonly struck: Struck[] = [];
  readonly leases: LeaseCoverage;
  readonly #isCalm: boolean;
  readonly #stage: ClientStage;
  readonly #operator: KeelClient;
  /** Maps each fault that still waits to the number of calls or waits that it has counted. */
  readonly #waiting: Map<Fault, number>;
  readonly #running: Promise<void>[] = [];
  readonly #latest = new Map<string, SimProcess>();
  readonly #longMs = new Map<string, number>();
  readonly #answers = new Map<string, Target>();
  readonly #waits = new Map<string, Waits>();
  readonly #waitCounts = new Map<string, number>();
  /** The crashes that became due after a function had returned. Each waits for the next request of that process's own code. */
  readonly #lateCrashes = new Map<SimProcess, Fault>();
  /** Faults start members and processes, whose code must not count as that of the victim. */
  readonly #outside = new AsyncResource('KeelSimFault', { requireManualDestroy: true });

  constructor(stage: ClientStage, faults: readonly Fault[], operator: KeelClient) {
    this.#stage = stage;
    this.leases = new LeaseCoverage(stage);
    this.#isCalm = faults.length === 0;
    this.#operator = operator;
    this.#waiting = new Map(faults.map((fault) => [fault, 0]));
  }

  /** The calls that the processes have made. */
  get targets(): Target[] {
    return [...this.#answers.values()];
  }

  /** The waits that the processes have made. */
  get waits(): Waits[] {
    return [...this.#waits.values()];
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
        if (isProbe(message)) return;
        victim.activity.requests++;
        this.#noteLease(name, message);
        this.leases.noteRequest(message.path, message.request!);
        const faults = this.#due(name, 'before-request', message);
        const crash = this.#lateCrashes.get(victim);
        if (crash !== undefined && mayCrash(victim, message)) faults.push(crash);
        strikeAtRest(faults, message);
      },
      onAnswer: (message, body, deliver) => {
        if (isProbe(message)) return life.runFirst(deliver);
        if (body) this.leases.noteResponse(victim, message.path, body);
        if (body && message.request && this.#isCalm) victim.activity.noteResponse(message.path, message.request, body);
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
    victim.waits = this.#waitsOf(victim, () => (visitor.getStore() === undefined ? 'wait' : 'step'));
    victim.steps = this.#waitsOf(victim, () => 'step');
    for (const fault of this.#waiting.keys()) {
      if ((fault.call ?? fault.wait ?? fault.step) === undefined && (fault.process ?? name) === name)
        this.#strikeLater(fault, name);
    }
  }

  #waitsOf(victim: SimProcess, counterNow: () => Counter): Timers {
    const { name, life, timers } = victim;
    const set: Timers['set'] = (delayMs, fire) => {
      const counter = counterNow();
      victim.noteProgress(isInUserCode);
      const line = this.#stage.recorder === null ? undefined : victim.lineOf(fire);
      return timers.set(delayMs, () => {
        victim.activity.waits++;
        this.#countWait(name, counter, delayMs);
        for (const fault of this.#count(name, (fault) => fault[counter]))
          this.#strike(fault, victim, { delayMs, line });
        life.runFirst(fire);
      });
    };
    return { ...timers, set };
  }

  /** Counts a call. @returns the faults that strike at it now */
  #due(name: string, moment: Fault['at'], message: Message): Fault[] {
    const called = methodOf(message.path);
    return this.#count(name, ({ method = called, at = 'before-request', call }) =>
      method === called && at === moment ? call : undefined,
    );
  }

  /** @param numberOf returns the number at which a fault strikes, or undefined if it does not count this call or wait */
  #count(name: string, numberOf: (fault: Fault) => number | undefined): Fault[] {
    const due: Fault[] = [];
    for (const [fault, count] of this.#stage.isHealed ? [] : this.#waiting) {
      const number = numberOf(fault);
      if (number === undefined || (fault.process ?? name) !== name) continue;
      if (count + 1 !== number) this.#waiting.set(fault, count + 1);
      else if (fault.afterMs) this.#strikeLater(fault, name);
      else due.push(fault);
    }
    for (const fault of due) this.#waiting.delete(fault);
    return due;
  }

  #strikeLater(fault: Fault, name: string): void {
    this.#waiting.delete(fault);
    void this.#stage.sleep(fault.afterMs ?? 0).then(() => this.#strike(fault, this.#latest.get(name)!, null));
  }

  #strike(fault: Fault, victim: SimProcess, point: Message | Wait | null): void {
    const stage = this.#stage;
    if (stage.isHealed) return;
    const { kind } = fault;
    if (kind === 'crash' && !mayCrash(victim, point)) return void this.#lateCrashes.set(victim, fault);
    const at = this.#lateCrashes.get(victim) === fault ? undefined : fault.at;
    const message = point !== null && 'path' in point ? point : null;
    const { name } = victim;
    const { forMs = kind === 'crash' ? RESTART_MS : (this.#longMs.get(name) ?? LONG_MS.min) } = fault;
    const memberName = message?.conn.peer?.host ?? stage.cluster.leader()?.name;
    const member = Math.max(
      0,
      stage.cluster.nodes.findIndex((node) => node.name === memberName),
    );
    const struck = (effect: string, lastsMs = 0): void => {
      // A compaction takes effect a little after its call.
      const call = kind === 'compact' ? null : message;
      const request = call?.request ? requestText(call.path, call.request) : null;
      const duration = lastsMs > 0 ? ` for ${lastsMs / 1000} s` : '';
      const text = effect + duration + placeText(victim, kind === 'compact' ? null : point, at);
      this.struck.push({ fault, process: name, text, startMs: stage.now(), endMs: stage.now() + lastsMs, request });
      victim.activity.faults++;
      if (kind === 'pause' || kind === 'cut') this.leases.noteAbsence(victim, lastsMs);
      stage.recorder?.fault(text, lastsMs);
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

  /** Groups the waits by the magnitude of their delay, so that a few queries are not lost among a program's polls. */
  #countWait(process: string, counter: Counter, delayMs: number): void {
    if (this.#stage.isHealed) return;
    const key = `${counter} ${process}`;
    const number = (this.#waitCounts.get(key) ?? 0) + 1;
    this.#waitCounts.set(key, number);
    const group = `${Math.round(Math.log10(delayMs))} ${key}`;
    if (!this.#waits.has(group)) this.#waits.set(group, { group, process, counter, numbers: [] });
    this.#waits.get(group)!.numbers.push(number);
  }
}

/** After its function has returned, a process crashes only while its own code makes requests or serves a call. So finished work never starts again. */
function mayCrash({ hasReturned, lateRequests, calls }: SimProcess, point: Message | Wait | null): boolean {
  if (!hasReturned) return true;
  if (point === null) return false;
  return 'path' in point ? lateRequests.has(wireKey(point.path, point.request)) : lateRequests.size + calls.size > 0;
}

/** Says where a fault has struck. A renewal or a time has no line of its own, so it gets the last one that the process has passed. */
function placeText(victim: SimProcess, point: Message | Wait | null, at: Fault['at'] = 'before-request'): string {
  const { name, lastLine, linesOnWire } = victim;
  const lineText = (line?: string): string => (line ? ` at ${line}` : lastLine ? ` after ${lastLine}` : '');
  if (point === null) return lastLine ? ` (${name} was last at ${lastLine})` : '';
  if (!('path' in point))
    return ` (in a wait of ${name} for ${point.delayMs === 0 ? 'a file, crypto or zlib' : `${point.delayMs} ms`}${lineText(point.line)})`;
  const line = linesOnWire.get(wireKey(point.path, point.request));
  return ` (in a ${methodOf(point.path)} of ${name}${lineText(line)}, ${MOMENTS[at]})`;
}

/** The client's test for a proxy is not counted, so that the `call` of a fault counts the program's own calls. */
function isProbe({ path }: Message): boolean {
  return path === Health.Check.path;
}
