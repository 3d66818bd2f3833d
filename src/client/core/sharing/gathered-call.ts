import type { Shareable } from '../../../base/wire/index.js';
import type { Status } from '../status.js';
import type { Call, Metadata, UnaryDone } from '../transport.js';

/** What a call is on its way in: a request of its own, or a shared one. */
export interface Carrier {
  cancel(): void;
  isReceiving?(): boolean;
}

export interface CallFields {
  readonly path: string;
  readonly request: Buffer;
  readonly metadata: Metadata | null;
  /** Clock time; Infinity for none. */
  readonly deadlineAt: number;
  readonly done: UnaryDone;
}

/** A unary call on a SharingConnection, from the time at which it is made until it ends. */
export class GatheredCall implements Call {
  readonly fields: CallFields;
  /** A BatchMethod, and whether the call is a read. The kind is null for a call that must go singly. */
  method = 0;
  kind: Shareable | null = null;
  /** Null while the call gathers. */
  carrier: Carrier | null = null;
  isOver = false;
  readonly #onOver: (call: GatheredCall, reply: Buffer | null) => void;

  constructor(fields: CallFields, onOver: (call: GatheredCall, reply: Buffer | null) => void) {
    this.fields = fields;
    this.#onOver = onOver;
  }

  get isUnsent(): boolean {
    return this.carrier === null;
  }

  /** Returns the time that is left, as a timeout: 0 is none. */
  timeoutMs(now: number): number {
    const { deadlineAt } = this.fields;
    return Number.isFinite(deadlineAt) ? Math.max(1, Math.ceil(deadlineAt - now)) : 0;
  }

  isReceiving(): boolean {
    return this.carrier?.isReceiving?.() ?? false;
  }

  end(status: Status, reply: Buffer | null): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#onOver(this, reply);
    this.fields.done(status, reply);
  }

  cancel(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#onOver(this, null);
    this.carrier?.cancel();
  }
}
