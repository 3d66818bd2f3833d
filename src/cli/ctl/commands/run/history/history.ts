/** `keelctl history`: lists the changes of keys by revision. */
import { EventType } from '../../../../../base/wire/index.js';
import type { Context } from '../../../context.js';
import type { KeyEvent } from '../../../keys/event-reader.js';
import { shownName } from '../../../printers/columns.js';
import { Progress } from '../../../progress.js';
import type { Selection } from './arguments.js';
import { revisionFlag, selectionOf, wantsJson } from './arguments.js';
import { base64, keyCount, printJson } from './output.js';
import type { Live } from './sources/live.js';
import { compacted, mustHaveReached, withLive } from './sources/live.js';

const KINDS = ['created', 'changed', 'deleted'] as const;
type Kind = (typeof KINDS)[number];

/** If a revision has more changes of one kind, they are summed up in one line. */
const LISTED_KEYS_MAX = 5;

/** The changes of one kind in one revision. */
interface Changes {
  count: number;
  commonPrefix: string;
  /** The first of the keys. */
  readonly keys: string[];
}

type Entry = { readonly revision: number } & Partial<Record<Kind, Changes>>;

interface Query {
  readonly from: number;
  readonly to: number;
  readonly limit: number;
  readonly keysMax: number;
}

interface Listing {
  /** Newest first. */
  readonly entries: readonly Entry[];
  /** Whether the limit has left out older entries. */
  readonly hasMore: boolean;
  readonly compactRevision: number;
}

export async function runHistory(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const selection = selectionOf(flags, args, 'history');
  const only = revisionFlag(flags, 'rev');
  const isJson = wantsJson(flags);
  const limit = flags.int('limit') || Number.POSITIVE_INFINITY;
  const keysMax = isJson || only !== null || flags.bool('verbose') ? Number.POSITIVE_INFINITY : LISTED_KEYS_MAX;
  await withLive(context, selection.range, async (live) => {
    const query = { from: only ?? 1, to: only ?? live.revision, limit, keysMax };
    mustHaveReached(live, query.to);
    const progress = new Progress(io);
    const listing = await readListing(live, query, progress).finally(() => progress.clear());
    const { entries, hasMore, compactRevision } = listing;
    if (only !== null && compactRevision >= only) throw compacted(`revision ${only}`);
    if (!isJson) return printText(context, selection, listing);
    const fields = {
      revision: live.revision,
      compact_revision: compactRevision,
      partial: live.isPartial,
      more: hasMore,
    };
    await printJson(io, Object.entries(fields), 'revisions', entries.map(jsonOf));
  });
}

/** A watch reads only forwards, so all events are read, and the newest revisions are kept. */
async function readListing(live: Live, { from, to, limit, keysMax }: Query, progress: Progress): Promise<Listing> {
  const byRevision = new Map<number, Entry>();
  const newestFirst = (): Entry[] => [...byRevision.values()].sort((a, b) => b.revision - a.revision);
  let compactRevision = 0;
  const onCompacted = (revision: number): void => {
    compactRevision = revision;
  };
  for (const part of live.parts) {
    // etcd serves a watch from its compact revision, but may have lost the deletes of that revision. So this starts one earlier.
    for await (const event of live.history.events(part, { from: Math.max(1, from - 1), to, onCompacted })) {
      const revision = event.kv.modRevision;
      if (revision < from) continue;
      const entry = byRevision.get(revision) ?? { revision };
      byRevision.set(revision, entry);
      addEvent(entry, event, keysMax);
      progress.show('Reading revisions', revision - compactRevision, to - compactRevision);
      if (byRevision.size <= 2 * limit) continue;
      for (const older of newestFirst().slice(limit + 1)) byRevision.delete(older.revision);
    }
  }
  const entries = newestFirst().filter(({ revision }) => revision > compactRevision);
  return { entries: entries.slice(0, limit), hasMore: entries.length > limit, compactRevision };
}

function addEvent(entry: Entry, { type, kv: { key, version } }: KeyEvent, keysMax: number): void {
  const kindOfPut = version === 1 ? 'created' : 'changed';
  const kind = type === EventType.DELETE ? 'deleted' : kindOfPut;
  entry[kind] ??= { count: 0, commonPrefix: key, keys: [] };
  const changes = entry[kind];
  if (++changes.count <= keysMax) changes.keys.push(key);
  let length = 0;
  while (length < key.length && key[length] === changes.commonPrefix[length]) length++;
  changes.commonPrefix = changes.commonPrefix.slice(0, length);
}

function jsonOf(entry: Entry): object {
  const lists = KINDS.map((kind) => [kind, entry[kind]?.keys.map(base64) ?? []]);
  return { revision: entry.revision, ...Object.fromEntries(lists) };
}

function printText({ flags, io }: Context, selection: Selection, { entries, hasMore, compactRevision }: Listing): void {
  const shown = (key: string): string => shownName(key, { hex: flags.bool('hex') });
  for (const entry of entries) {
    const lines = KINDS.flatMap((kind) => {
      const { count = 0, commonPrefix = '', keys = [] } = entry[kind] ?? {};
      if (keys.length === count) return keys.map((key) => `${kind} ${shown(key)}`);
      const below = commonPrefix === '' ? '' : ` with the prefix ${shown(commonPrefix)}`;
      return `${kind} ${keyCount(count)}${below} (--rev ${entry.revision} lists them)`;
    });
    const title = `revision ${entry.revision}  `;
    io.out(`${title}${lines.join(`\n${' '.repeat(title.length)}`)}\n`);
  }
  if (entries.length === 0) io.out(`No change of ${selection.label} was found${selection.hint}.\n`);
  if (hasMore) io.out('There are older changes, which --limit 0 lists.\n');
  if (compactRevision > 0) io.out(`The history up to revision ${compactRevision} has been compacted.\n`);
}
