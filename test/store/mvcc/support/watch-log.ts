import type { KeyValue } from '../../../../src/base/wire/index.js';
import { decodeEventField, decodeKeyValue } from '../../../../src/base/wire/index.js';
import type { WatchPart, WatchSink } from '../../../../src/store/mvcc/index.js';
import type { Kv } from './twin.js';

/** Records the parts that it is sent. The test decides when it is full. */
export class RecordingSink implements WatchSink {
  parts: WatchPart[] = [];
  /** If false, the sink still accepts parts, but reports that it is full. */
  open = true;
  onPart: (part: WatchPart) => void = () => {};

  send(part: WatchPart): boolean {
    this.parts.push(part);
    this.onPart(part);
    return this.open;
  }

  /** The parts since the last call. */
  take(): WatchPart[] {
    const { parts } = this;
    this.parts = [];
    return parts;
  }
}

export interface PlainEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly mod: number;
  readonly value: string;
  readonly prev: string | null;
}

export function plainEvent(bytes: Buffer): PlainEvent {
  const event = decodeEventField(bytes);
  const kv = event.kv as KeyValue;
  return {
    type: event.type === 0 ? 'put' : 'delete',
    key: kv.key,
    mod: kv.modRevision,
    value: kv.value.toString('latin1'),
    prev: event.prevKv?.value.toString('latin1') ?? null,
  };
}

export function plainKv(row: Buffer): Kv {
  const kv = decodeKeyValue(row);
  return {
    key: kv.key,
    value: kv.value.toString('latin1'),
    create: kv.createRevision,
    mod: kv.modRevision,
    version: kv.version,
    lease: kv.lease,
  };
}

export function assertThat(cond: unknown, what: string | (() => string)): asserts cond {
  if (!cond) throw new Error(typeof what === 'string' ? what : what());
}
