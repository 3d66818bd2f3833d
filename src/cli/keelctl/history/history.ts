/** `keelctl history`: lists the changes of keys by revision. */

import type { KeyRange } from '../../../tools/keys/ranges.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import { Progress } from '../../../tools/terminal/progress.js';
import { exitOnInterrupt } from '../../../tools/terminal/save-file.js';
import type { Entry, Listing, Query } from '../../../tools/undo/listing.js';
import { KINDS, listCluster, listFile } from '../../../tools/undo/listing.js';
import type { Selection } from '../../../tools/undo/selection.js';
import { compacted, mustHaveReached } from '../../../tools/undo/sources/live.js';
import type { Context } from '../../common/context.js';
import { shownName } from '../../common/printers/columns.js';
import { revisionFlag, selectionOf, wantsJson } from './arguments.js';
import { checkFileFlags, readsFile, withPast } from './choose-source.js';
import { withLive } from './open-live.js';
import { base64, keyCount, printJson } from './output.js';

/** If a revision has more changes of one kind, they are summed up in one line. */
const LISTED_KEYS_MAX = 5;

type Print = (listing: Listing, isPartial: boolean) => Promise<void>;

export async function runHistory(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const selection = selectionOf(flags, args[0]!, 'history');
  const only = revisionFlag(flags, 'rev');
  checkFileFlags(flags, only, '--rev REV');
  const isJson = wantsJson(flags);
  const limit = flags.int('limit') || Number.POSITIVE_INFINITY;
  const keysMax = isJson || only !== null || flags.bool('verbose') ? Number.POSITIVE_INFINITY : LISTED_KEYS_MAX;
  const print: Print = async (listing, isPartial) => {
    if (!isJson) return printText(context, selection, listing);
    const { revision, entries, hasMore, compactRevision } = listing;
    const fields = { revision, compact_revision: compactRevision, partial: isPartial, more: hasMore };
    await printJson(io, Object.entries(fields), 'revisions', entries.map(jsonOf));
  };
  const show = readsFile(flags) ? showFile : showCluster;
  await show(context, selection.range, { only, limit, keysMax }, print);
}

function showCluster(context: Context, range: KeyRange, query: Query, print: Print): Promise<void> {
  const { only } = query;
  return withLive(context, range, async (live) => {
    if (only !== null) mustHaveReached(live, only);
    const progress = new Progress(context.io);
    const listing = await listCluster(live, query, progress).finally(() => progress.clear());
    if (only !== null && only <= listing.compactRevision) throw compacted(`revision ${only}`);
    await print(listing, live.isPartial);
  });
}

/** This needs no cluster, which may be down when a file is wanted. */
function showFile(context: Context, range: KeyRange, query: Query, print: Print): Promise<void> {
  const { only } = query;
  exitOnInterrupt(context.io, () => 'interrupted');
  return withPast(context, range, only, async (past) => {
    const listing = await listFile(past, query);
    const { revision, compactRevision } = listing;
    if (only !== null && only > revision) {
      throw new Fail(Exit.ERROR, `${past.label} ends at revision ${revision}, before revision ${only}`);
    }
    if (only !== null && only <= compactRevision) {
      throw new Fail(
        Exit.ERROR,
        `${past.label} lacks revision ${only}: it is compacted up to revision ${compactRevision}`,
      );
    }
    // As for the cluster, the listing of one revision does not say where the history ends.
    await print(only === null ? listing : { ...listing, compactRevision: 0 }, false);
  });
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
  if (compactRevision === 0) return;
  io.out(`The history up to revision ${compactRevision} has been compacted.\n`);
  if (!readsFile(flags)) io.out('To list older changes, add --snapshot FILE or --backup URL.\n');
}
