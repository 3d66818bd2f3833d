import type { ResponseHeader } from '../../../base/wire/index.js';
import type { KeelClient } from '../../../client/index.js';
import type { EventReader } from '../../../client/past/event-reader.js';
import { unreliableVersion } from '../../../client/past/event-reader.js';
import { commandReader } from '../../../tools/keys/command-reader.js';
import { KeyReader } from '../../../tools/keys/key-reader.js';
import type { KeyRange } from '../../../tools/keys/ranges.js';
import { rangeOfKey } from '../../../tools/keys/ranges.js';
import { hasCode } from '../../../tools/keys/retry.js';
import type { Live } from '../../../tools/undo/sources/live.js';
import { compacted, mustHaveReached } from '../../../tools/undo/sources/live.js';
import type { State } from '../../../tools/undo/sources/state.js';
import type { Context } from '../../common/context.js';
import { connect } from '../../common/context.js';
import { findReadable } from '../readable.js';

/** Largest message in either direction, unless a flag says otherwise. The events of a million deleted keys usually fit. */
const MESSAGE_BYTES_MAX = 64 << 20;
/** With an etcd whose progress is unreliable, a silence of this length counts as the end of the history. */
const SILENCE_MS = 3000;

/** Connects a client for many or large keys. The caller closes it. */
export function connectForBulk(context: Context): KeelClient {
  const limits = { maxReceiveBytes: MESSAGE_BYTES_MAX, maxRequestBytes: MESSAGE_BYTES_MAX };
  return connect({ ...limits, ...context.clientOptions() });
}

/** Connects for `work`. If that reads a revision which is compacted meanwhile, the command fails. */
export async function withLive(context: Context, range: KeyRange, work: (live: Live) => Promise<void>): Promise<void> {
  const client = connectForBulk(context);
  try {
    await work(await openLive(context, client, range));
  } catch (err) {
    throw hasCode(err, 'ERR_COMPACTED') ? compacted('a revision that this command was reading') : err;
  } finally {
    await client.close();
  }
}

async function openLive(context: Context, client: KeelClient, range: KeyRange): Promise<Live> {
  const keys = new KeyReader(client);
  const { parts, isPartial } = await findReadable(context, range, (part) => keys.mustBeReadable(part));
  if (isPartial) context.io.err('Only the keys that this user may read are included.\n');
  const headerAt = async (revision: number): Promise<ResponseHeader> =>
    (await keys.page(rangeOfKey(parts[0]!.start), revision)).header as ResponseHeader;
  const isCompacted = async (revision: number): Promise<boolean> => {
    try {
      await headerAt(revision);
      return false;
    } catch (err) {
      if (hasCode(err, 'ERR_COMPACTED')) return true;
      throw err;
    }
  };
  const at = async (revision: number): Promise<State> => {
    mustHaveReached(live, revision);
    if (await isCompacted(revision)) throw compacted(`revision ${revision}`);
    return {
      revision,
      label: `revision ${revision}`,
      async *keys() {
        for (const part of parts) yield* keys.scan(part, revision);
      },
    };
  };
  const history = await eventReaderOf(context, client);
  const { clusterId, revision } = await headerAt(0);
  const refresh = async (): Promise<void> => {
    live.revision = (await headerAt(0)).revision;
  };
  const live: Live = { client, clusterId, revision, parts, isPartial, keys, history, at, isCompacted, refresh };
  return live;
}

async function eventReaderOf({ io, timeoutMs }: Context, client: KeelClient): Promise<EventReader> {
  const version = await unreliableVersion(client.caller).catch(() => null);
  if (version === null) return commandReader(client, timeoutMs);
  io.err(
    `Warning: etcd ${version} does not tell when it has sent all of its history, so a slow server may leave out changes\n`,
  );
  return commandReader(client, timeoutMs, SILENCE_MS);
}
