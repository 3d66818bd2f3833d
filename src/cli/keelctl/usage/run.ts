import { EventType } from '../../../base/wire/index.js';
import type { KeyRange } from '../../../tools/keys/ranges.js';
import { overlap, rangeOfPrefix } from '../../../tools/keys/ranges.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { Progress } from '../../../tools/terminal/progress.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import type { Context } from '../../common/context.js';
import { connect, orFail } from '../../common/context.js';
import { findReadable } from '../readable.js';
import { USAGE_OUTPUT } from './output.js';
import { UsageReader } from './reader.js';
import { groupName, Ranking, Stretch } from './tally.js';

const LIMIT_MAX = 10_000;
/** Largest answer that is taken, unless --max-recv-bytes says otherwise. */
const ANSWER_BYTES_MAX = 32 << 20;
/** Memory for the groups that are counted at a time. */
const STRETCH_BYTES = 48 << 20;

export interface Question {
  readonly prefix: string;
  readonly depth: number;
  readonly limit: number;
  /** The parts of the prefix to read, in order. */
  readonly parts: readonly KeyRange[];
}

export async function runUsage(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const [depth, limit] = [flags.int('depth'), flags.int('limit')];
  if (depth < 1) throw badArgs('--depth must be at least 1');
  if (limit < 1 || limit > LIMIT_MAX) throw badArgs(`--limit must be between 1 and ${LIMIT_MAX}`);
  // The printer would refuse it only after all keys are read.
  if (flags.string('write-out') === 'protobuf')
    throw new Fail(Exit.BAD_FEATURE, 'protobuf not supported as output format');
  const prefix = keyOf(args[0] ?? '');
  const client = connect({ maxReceiveBytes: ANSWER_BYTES_MAX, ...context.clientOptions() });
  const reader = new UsageReader(client, context.timeoutMs);
  const progress = new Progress(io);
  try {
    const {
      parts,
      results: counts,
      isPartial,
    } = await orFail(findReadable(context, rangeOfPrefix(prefix), (part) => reader.count(part)));
    const keys = counts.reduce((sum, count) => sum + count, 0);
    if (isPartial) io.err('Only the keys that this user may read are counted.\n');
    const show = (done: number): void => progress.show('reading keys and their history', done, keys);
    const ranking = await orFail(measure(reader, { prefix, depth, limit, parts }, show));
    progress.clear();
    context.printer.print(USAGE_OUTPUT, { ranking, revision: reader.revision, isPartial });
  } finally {
    progress.clear();
    await client.close();
  }
}

/**
 * Counts one stretch of groups after the other, so that the ranking is exact with any number of them.
 * @param show receives the number of keys counted so far
 */
export async function measure(
  reader: UsageReader,
  { prefix, depth, limit, parts }: Question,
  show: (keys: number) => void,
  stretchBytes = STRETCH_BYTES,
): Promise<Ranking> {
  const ranking = new Ranking(limit);
  for (let start: string | null = ''; start !== null; ) {
    const from: string = start;
    const stretch = new Stretch(stretchBytes);
    const groupOf = (key: string) => stretch.groupOf(groupName(key, prefix.length, depth));
    const within = (part: KeyRange): KeyRange | null => overlap(part, { start: from, end: stretch.end });
    let keys = ranking.total.keys;
    for (const part of parts) {
      const range = within(part);
      if (range === null) continue;
      await reader.keys(range, ({ key, value }) => {
        const group = groupOf(key);
        if (group === null) return false;
        group.keys++;
        group.bytes += key.length + value.length;
        if (++keys % 1000 === 0) show(keys);
        return true;
      });
    }
    for (const part of parts) {
      const range = within(part);
      if (range === null) continue;
      await reader.changes(range, ({ type, kv, prevKv }) => {
        const key = kv?.key ?? '';
        // A deletion is a revision of its own, which has the key and no value.
        const revisions = Number(prevKv !== null) + Number(type === EventType.DELETE);
        const group = revisions === 0 ? null : groupOf(key);
        if (group === null) return;
        group.oldRevisions += revisions;
        group.oldBytes += revisions * key.length + (prevKv?.value.length ?? 0);
      });
    }
    ranking.add(stretch.groups.values());
    start = stretch.end;
  }
  return ranking;
}
