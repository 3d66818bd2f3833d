import { quote, quoteLatin1 } from '../../../base/go/quote.js';
import * as wire from '../../../base/wire/index.js';
import { jsonMessage, jsonObject } from '../../common/printers/json.js';
import type { FieldLine, Output } from '../../common/printers/output.js';
import { headerFields, leaseId } from '../../common/printers/output.js';

export const RANGE: Output<wire.RangeResponse> = {
  codec: wire.RangeResponse,
  simple: ({ kvs }, hex) => keyValues(kvs, hex),
  fields: ({ kvs, more, count }) => [...kvs.flatMap((kv) => kvFields('', kv)), ['More', more], ['Count', count]],
};

/** Output of `get --print-value-only`, which only `simple` has. */
export const VALUES: Output<wire.RangeResponse> = {
  simple: ({ kvs }, hex) => Buffer.concat(kvs.flatMap(({ value }) => [shown(value, hex), NEWLINE])),
};

export const PUT: Output<wire.PutResponse> = {
  codec: wire.PutResponse,
  simple: ({ prevKv }, hex) => Buffer.concat([Buffer.from('OK\n'), keyValues([prevKv], hex)]),
  fields: ({ prevKv }) => kvFields('Prev', prevKv),
};

export const DELETE_RANGE: Output<wire.DeleteRangeResponse> = {
  codec: wire.DeleteRangeResponse,
  simple: ({ deleted, prevKvs }, hex) => Buffer.concat([Buffer.from(`${deleted}\n`), keyValues(prevKvs, hex)]),
  fields: ({ deleted, prevKvs }) => [['Deleted', deleted], ...prevKvs.flatMap((kv) => kvFields('Prev', kv))],
};

export const TXN: Output<wire.TxnResponse> = {
  codec: wire.TxnResponse,
  simple: ({ succeeded, responses }, hex) => {
    const texts = responses.flatMap((op) => [NEWLINE, Buffer.from(outputOf(op).simple?.(op.response, hex) ?? '')]);
    return Buffer.concat([Buffer.from(succeeded ? 'SUCCESS\n' : 'FAILURE\n'), ...texts]);
  },
  fields: ({ succeeded, responses }) => [
    ['Succeeded', succeeded],
    ...responses.flatMap((op) => [
      ...headerFields(op.response?.header ?? null),
      ...(outputOf(op).fields?.(op.response) ?? []),
    ]),
  ],
};

function outputOf(op: wire.ResponseOp): Output<wire.ResponseOp['response']> {
  const outputs = { 0: {}, 1: RANGE, 2: PUT, 3: DELETE_RANGE, 4: TXN };
  return outputs[op.kind] as Output<wire.ResponseOp['response']>;
}

export const WATCH: Output<wire.WatchResponse> = {
  codec: wire.WatchResponse,
  simple: ({ header, events, canceled }, hex) => {
    if (events.length === 0) return canceled ? '' : `progress notify: ${header?.revision ?? 0}\n`;
    return Buffer.concat(events.flatMap((e) => [Buffer.from(`${typeOf(e)}\n`), keyValues([e.prevKv, e.kv], hex)]));
  },
  fields: ({ events }) =>
    events.flatMap((e) => [['Type', typeOf(e)], ...kvFields('Prev', e.prevKv), ...kvFields('', e.kv)]),
  // A struct of etcd's client, not the message.
  json: ({ header, events, compactRevision, canceled, cancelReason }) =>
    jsonObject([
      ['Header', jsonMessage(wire.ResponseHeader, header ?? wire.makeResponseHeader())],
      ['Events', events.length === 0 ? null : events.map((e) => jsonMessage(wire.Event, e))],
      ['CompactRevision', compactRevision],
      ['Canceled', canceled],
      ['Created', false],
      ['CancelReason', cancelReason],
    ]),
};

function typeOf({ type }: wire.Event): string {
  return type === wire.EventType.DELETE ? 'DELETE' : 'PUT';
}

const NEWLINE = Buffer.from('\n');

/** Key and value on a line each. */
function keyValues(kvs: readonly (wire.KeyValue | null)[], hex: boolean): Buffer {
  const parts = kvs.flatMap((kv) =>
    kv === null ? [] : [shown(Buffer.from(kv.key, 'latin1'), hex), NEWLINE, shown(kv.value, hex), NEWLINE],
  );
  return Buffer.concat(parts);
}

function shown(bytes: Buffer, hex: boolean): Buffer {
  return hex ? Buffer.from(bytes.toString('hex').replace(/../g, '\\x$&'), 'latin1') : bytes;
}

function kvFields(prefix: string, kv: wire.KeyValue | null): FieldLine[] {
  if (kv === null) return [];
  return [
    [`${prefix}Key`, quoteLatin1(kv.key)],
    [`${prefix}CreateRevision`, kv.createRevision],
    [`${prefix}ModRevision`, kv.modRevision],
    [`${prefix}Version`, kv.version],
    [`${prefix}Value`, quote(kv.value)],
    [`${prefix}Lease`, leaseId(kv.lease)],
  ];
}
