import type { KeelClient, TxnSpec } from '../../../client/index.js';
import { Op } from '../../../client/index.js';
import { bytePrefixEnd } from '../../../client/messages/bytes.js';
import { isUnaskedRule } from '../../../tools/keys/ranges.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import type { Context } from '../../common/context.js';
import { connect, errorText } from '../../common/context.js';
import { ExtraKeys } from './extra-keys.js';

const COUNT_MS = 30_000;
/** Keys in each read of the initial copy. */
const BATCH_KEYS = 1000;

/** Copies all keys to another cluster, then all changes, until interrupted. Prints the number of keys every 30 s. */
export async function runMakeMirror(context: Context, args: string[]): Promise<void> {
  const { flags } = context;
  const destination = connect(context.clientOptions({ endpoint: args[0]!, prefix: 'dest-' }));
  void context.client;
  if (flags.bool('no-dest-prefix') && flags.string('dest-prefix') !== '') {
    throw badArgs('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
  }
  const counted = { keys: 0 };
  const timer = setInterval(() => context.io.out(`${counted.keys}\n`), COUNT_MS);
  try {
    await mirror(context, destination, counted);
  } catch (err) {
    throw err instanceof Fail ? err : new Fail(Exit.ERROR, errorText(err));
  } finally {
    clearInterval(timer);
    await destination.close();
  }
}

async function mirror({ client, flags, io }: Context, to: KeelClient, counted: { keys: number }): Promise<void> {
  const prefix = keyOf(flags.string('prefix'));
  const replacement = flags.bool('no-dest-prefix') ? '' : keyOf(flags.string('dest-prefix')) || prefix;
  const rename = (key: Buffer): Buffer =>
    Buffer.from(replacement + key.toString('latin1').slice(prefix.length), 'latin1');
  const range = { key: prefix === '' ? '\0' : prefix, end: prefix === '' ? '\0' : bytePrefixEnd(prefix) };
  const isMirrored = ({ kv }: { kv: { key: Buffer } }): boolean => !isUnaskedRule(kv.key.toString('latin1'), prefix);
  const untimed = { timeoutMs: 0 };
  let revision = Math.max(0, flags.int('rev') - 1);
  if (revision === 0) {
    const extraKeys = new ExtraKeys(to);
    let searchStart = bytes(replacement || '\0');
    for (let { key } = range; ; ) {
      const options = { rangeEnd: bytes(range.end), revision, limit: BATCH_KEYS, ...untimed };
      const { kvs, more, header } = await client.get(bytes(key), options);
      // All reads use the revision of the first.
      if (revision === 0) revision = header.revision;
      if (more) key = `${kvs[kvs.length - 1]!.key.toString('latin1')}\0`;
      const searchEnd = more ? rename(bytes(key)) : bytes(bytePrefixEnd(replacement));
      await extraKeys.search(
        searchStart,
        searchEnd,
        kvs.map((kv) => rename(kv.key)),
      );
      searchStart = searchEnd;
      for (const kv of kvs) {
        if (!isMirrored({ kv })) continue;
        await to.put(rename(kv.key), kv.value, untimed);
        counted.keys++;
      }
      if (!more) break;
    }
    io.err(extraKeys.warning);
  }
  const opsMax = flags.int('max-txn-ops');
  for await (const { events } of client.watch(bytes(range.key), {
    rangeEnd: bytes(range.end),
    startRevision: revision + 1,
  })) {
    let ops: NonNullable<TxnSpec['success']>[number][] = [];
    let last = 0;
    const commit = async (): Promise<void> => {
      if (ops.length > 0) await to.txn({ success: ops }, untimed);
      ops = [];
    };
    for (const { type, kv } of events.filter(isMirrored)) {
      // Keeps the changes of a revision in one transaction, within the limit of operations.
      if ((last !== 0 && kv.modRevision > last) || ops.length === opsMax) await commit();
      last = kv.modRevision;
      ops.push(type === 'put' ? Op.put(rename(kv.key), kv.value) : Op.delete(rename(kv.key)));
      counted.keys++;
    }
    await commit();
  }
}

function bytes(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}
