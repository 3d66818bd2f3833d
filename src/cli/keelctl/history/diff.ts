/** `keelctl diff`: shows how keys differ between two states. */
import type { StructuredPatchHunk } from 'diff';
import { structuredPatch } from 'diff';
import { quote } from '../../../base/go/quote.js';
import type { KeyValue } from '../../../base/wire/index.js';
import { Progress } from '../../../tools/terminal/progress.js';
import { exitOnInterrupt } from '../../../tools/terminal/save-file.js';
import type { Pair, Source, State } from '../../../tools/undo/sources/state.js';
import { absenceText, isSame, pairs } from '../../../tools/undo/sources/state.js';
import type { Context } from '../../common/context.js';
import { shownName } from '../../common/printers/columns.js';
import { id16 } from '../../common/printers/output.js';
import { revisionFlag, selectionOf, wantsJson } from './arguments.js';
import { checkSourceFlags, withSource } from './choose-source.js';
import { withLive } from './open-live.js';
import { base64, printJson } from './output.js';
import { valueText } from './value-text.js';

/** The shortest diff takes quadratic time. Beyond these bounds, all old lines are shown as replaced. */
const SEARCH_BOUNDS = { maxEditLength: 2000, timeout: 5000 };
/** Characters that a terminal would obey or hide. Tabs and line feeds are none of them. */
const CONTROLS = /(?![\t\n])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

export async function runDiff(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const selection = selectionOf(flags, args[0]!, 'diff');
  const [fromRevision, toRevision] = [revisionFlag(flags, 'from'), revisionFlag(flags, 'to')];
  const isJson = wantsJson(flags);
  checkSourceFlags(flags, fromRevision, '--from REV');
  exitOnInterrupt(io, () => 'interrupted');

  async function* differing(source: Source, from: State, to: State): AsyncGenerator<Pair> {
    const progress = new Progress(io);
    let count = 0;
    try {
      for await (const pair of pairs(from, to)) {
        // JSON is printed in pieces that end within a line, which the line of progress would overwrite.
        if (++count % 1000 === 0 && !isJson) progress.count('Comparing keys', count);
        if (isSame(pair.before, pair.after)) continue;
        progress.clear();
        yield pair;
      }
    } finally {
      progress.clear();
    }
    if (count === 0) io.err(`Warning: ${await absenceText(source, from, to.label, selection)}\n`);
  }

  await withLive(context, selection.range, (live) =>
    withSource(context, live, fromRevision, async (source) => {
      const from = await source.at(fromRevision ?? source.revision);
      const to = await live.at(toRevision ?? live.revision);
      const fields = { from: from.revision, to: to.revision, partial: live.isPartial };
      if (isJson) return printJson(io, Object.entries(fields), 'changes', jsonOf(differing(source, from, to)));
      for await (const pair of differing(source, from, to)) {
        const name = shownName(pair.key, { hex: flags.bool('hex') });
        const header = `--- ${name}\t${sideText(from, pair.before)}\n+++ ${name}\t${sideText(to, pair.after)}\n`;
        io.out(header + (await diffText(pair)).replace(CONTROLS, (control) => quote(control).slice(1, -1)));
      }
    }),
  );
}

function sideText({ label }: State, kv: KeyValue | undefined): string {
  if (kv === undefined) return `${label}, absent`;
  return kv.lease === 0n ? label : `${label}, lease ${id16(kv.lease)}`;
}

async function* jsonOf(changes: AsyncIterable<Pair>): AsyncGenerator<object> {
  for await (const pair of changes) {
    const [from, to] = [pair.before, pair.after].map((kv) => kv?.value.toString('base64') ?? null);
    yield { key: base64(pair.key), from, to, diff: await diffText(pair) };
  }
}

async function diffText({ before, after }: Pair): Promise<string> {
  const oldText = before === undefined ? '' : await valueText(before.value);
  const newText = after === undefined ? '' : await valueText(after.value);
  if (before !== undefined && after?.value.equals(before.value)) return 'Only the lease differs.\n';
  const sizes = [before, after].map((kv) => (kv === undefined ? 'absent' : `${kv.value.length} bytes`)).join(' -> ');
  if (oldText === null || newText === null) return `Binary values differ: ${sizes}\n`;
  if (oldText === '' && newText === '') return 'The value is empty.\n';
  if (oldText === newText) return `The values differ only in white space, encoding or unknown fields: ${sizes}\n`;
  return hunksOf(oldText, newText).map(hunkText).join('');
}

function hunksOf(oldText: string, newText: string): StructuredPatchHunk[] {
  // Most values have no final line feed, which is worth a remark only if the other value has one.
  const ending = oldText.endsWith('\n') || newText.endsWith('\n') ? '' : '\n';
  const [a, b] = [oldText && oldText + ending, newText && newText + ending];
  const patch = structuredPatch('', '', a, b, '', '', { context: 3, ...SEARCH_BOUNDS });
  if (patch !== undefined) return patch.hunks;
  const [removed] = structuredPatch('', '', a, '').hunks;
  const [added] = structuredPatch('', '', '', b).hunks;
  const lines = [...(removed?.lines ?? []), ...(added?.lines ?? [])];
  return [{ oldStart: 1, oldLines: removed?.oldLines ?? 0, newStart: 1, newLines: added?.newLines ?? 0, lines }];
}

function hunkText({ oldStart, oldLines, newStart, newLines, lines }: StructuredPatchHunk): string {
  // The format names an empty range by the line before it.
  const span = (start: number, count: number): string => `${count === 0 ? start - 1 : start},${count}`;
  return `@@ -${span(oldStart, oldLines)} +${span(newStart, newLines)} @@\n${lines.join('\n')}\n`;
}
