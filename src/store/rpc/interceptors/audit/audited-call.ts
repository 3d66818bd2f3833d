import type { Rpc } from '../../../../base/wire/index.js';
import { UnaryCall } from '../../call.js';
import type { Status } from '../../errors.js';
import { OK } from '../../errors.js';
import type { Audit } from './audit.js';

/** Wraps a call, to log it when the member answers. The client may have left by then, but its write still takes effect. */
export class AuditedCall extends UnaryCall {
  readonly #audit: Audit;
  readonly #rpc: Rpc;
  readonly #call: UnaryCall;
  #isNoted = false;

  constructor(audit: Audit, rpc: Rpc, call: UnaryCall) {
    super();
    this.#audit = audit;
    this.#rpc = rpc;
    this.#call = call;
    this.member = call.member;
    this.env = call.env;
    this.identity = call.identity;
    this.meter = call.meter;
    this.phases = call.phases;
  }

  get request(): Buffer {
    return this.#call.request;
  }

  get deadline(): number {
    return this.#call.deadline;
  }

  override get isOver(): boolean {
    return this.#call.isOver;
  }

  override get remote(): string | undefined {
    return this.#call.remote;
  }

  override get certificateName(): string | undefined {
    return this.#call.certificateName;
  }

  metadata(name: string): string | undefined {
    return this.#call.metadata(name);
  }

  reply(response: Buffer): void {
    this.#note(OK);
    this.#call.reply(response);
  }

  override replyInParts(...args: Parameters<UnaryCall['replyInParts']>): ReturnType<UnaryCall['replyInParts']> {
    this.#note(OK);
    return this.#call.replyInParts(...args);
  }

  refuse(status: Status): void {
    this.#note(status);
    this.#call.refuse(status);
  }

  #note(status: Status): void {
    if (this.#isNoted) return;
    this.#isNoted = true;
    const { result } = this;
    const caller = this.#call;
    caller.result = result;
    this.#audit.note({ rpc: this.#rpc, request: caller.decoded, result, status, caller });
  }
}
