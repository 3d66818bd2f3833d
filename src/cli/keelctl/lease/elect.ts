import * as wire from '../../../base/wire/index.js';
import { Session } from '../../../client/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import type { Interruption } from '../interruption.js';
import { interruption } from '../interruption.js';
import { RANGE } from '../kv/output.js';
import { call } from '../rpc.js';
import { holdUntilInterrupted, TTL_DEFAULT } from './hold.js';

/** Campaigns until interrupted, or prints the leaders with -l. */
export async function runElect(context: Context, args: string[]): Promise<void> {
  const [name, proposal] = args as [string, string | undefined];
  void context.client;
  const listen = context.flags.bool('listen');
  if (proposal === undefined) {
    if (!listen) throw badArgs('no proposal argument but -l not set');
    return observe(context, name);
  }
  if (listen) throw badArgs('proposal given but -l is set');
  return holdUntilInterrupted(context, { name, value: proposal, ttl: TTL_DEFAULT, lostText: 'elect: session expired' });
}

/**
 * Prints each leader and each change of its value. As in etcdctl, events of a watch are printed as responses to the get
 * before it.
 */
async function observe(context: Context, name: string): Promise<void> {
  await orFail(Session.open(context.client));
  const interrupted = interruption(context.io);
  try {
    await follow(context, `${keyOf(name)}/`, interrupted);
  } catch (err) {
    if (interrupted.signal.aborted) return;
    // A Fail, such as an unsupported output format, has its own message.
    if (err instanceof Fail) throw err;
  }
  if (!interrupted.signal.aborted) throw new Fail(Exit.ERROR, 'elect: observer lost');
}

async function follow(context: Context, prefix: string, { signal }: Interruption): Promise<void> {
  const rangeEnd = `${prefix.slice(0, -1)}0`;
  const first = { key: prefix, rangeEnd, limit: 1, sortTarget: 2, sortOrder: 1 };
  for (;;) {
    const reply = await call(context, wire.KV.Range, first, 'read');
    let [leader] = reply.kvs;
    let header = reply.header;
    if (leader === undefined) {
      const found = await firstPut(context, prefix, rangeEnd, reply.header?.revision ?? 0, signal);
      if (found === null) return;
      leader = found;
      header = { ...wire.ResponseHeader.make(), ...reply.header, revision: found.modRevision };
    }
    const shown = (of: wire.RangeResponse): void => context.printer.print(RANGE, of);
    shown({ ...wire.makeRangeResponse(), header, kvs: [leader] });
    const watch = context.client.watch(Buffer.from(leader.key, 'latin1'), {
      startRevision: (header?.revision ?? 0) + 1,
      signal,
    });
    let deleted = false;
    for await (const batch of watch) {
      for (const { type, kv } of batch.events) {
        deleted = type === 'delete';
        if (deleted) break;
        shown({ ...reply, header: batch.header, kvs: [{ ...kv, key: kv.key.toString('latin1') }] });
      }
      if (deleted) break;
    }
    if (!deleted) return;
  }
}

async function firstPut(
  context: Context,
  prefix: string,
  rangeEnd: string,
  startRevision: number,
  signal: AbortSignal,
): Promise<wire.KeyValue | null> {
  const [from, to] = [Buffer.from(prefix, 'latin1'), Buffer.from(rangeEnd, 'latin1')];
  for await (const batch of context.client.watch(from, { rangeEnd: to, startRevision, signal })) {
    const put = batch.events.find((event) => event.type === 'put');
    if (put !== undefined) return { ...put.kv, key: put.kv.key.toString('latin1') };
  }
  return null;
}
