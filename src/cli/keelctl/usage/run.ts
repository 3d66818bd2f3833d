import { groupName, noUsage, Ranking, USAGE_LIMIT_MAX } from '../../../base/store/usage.js';
import type { UsageRequest } from '../../../base/wire/index.js';
import { EventType, Keel } from '../../../base/wire/index.js';
import type { KeelClient } from '../../../client/index.js';
import type { KeyRange } from '../../../tools/keys/ranges.js';
import { overlap, rangeOfPrefix } from '../../../tools/keys/ranges.js';
import { hasCode } from '../../../tools/keys/retry.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { Progress } from '../../../tools/terminal/progress.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import type { Context } from '../../common/context.js';
import { connect, orFail } from '../../common/context.js';
import { findReadable } from '../readable.js';
import type { Report } from './output.js';
import { USAGE_OUTPUT } from './output.js';
import { UsageReader } from './reader.js';
import { Stretch } from './stretch.js';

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
  if (limit < 1 || limit > USAGE_LIMIT_MAX) throw badArgs(`--limit must be between 1 and ${USAGE_LIMIT_MAX}`);
  // The printer would refuse it only after all keys are read.
  if (flags.string('write-out') === 'protobuf')
    throw new Fail(Exit.BAD_FEATURE, 'protobuf not supported as output format');
  const prefix = keyOf(args[0] ?? '');
  const client = connect({ maxReceiveBytes: ANSWER_BYTES_MAX, ...context.clientOptions() });
  try {
    const request = { prefix, depth, limit };
    const report = await orFail(askMember(client, request).then((told) => told ?? readAll(context, client, request)));
    if (report.isPartial) io.err('Only the keys that this user may read are counted.\n');
    context.printer.print(USAGE_OUTPUT, report);
  } finally {
    await client.close();
  }
}

/** Asks for the counts from the member's index. @returns null if the member is an etcd or a Keel that cannot tell them */
export async function askMember({ caller }: KeelClient, request: UsageRequest): Promise<Report | null> {
  const { path, response } = Keel.Usage;
  try {
    const told = await caller.call(path, Keel.Usage.request.encode(request), response, 'read', {});
    const ranking = {
      largest: told.prefixes.map((group) => ({ ...group, name: group.prefix })),
      others: { ...(told.others ?? noUsage()), groups: told.otherPrefixes },
      total: told.total ?? noUsage(),
    };
    return { ranking, revision: told.header?.revision ?? 0, isPartial: told.partial };
  } catch (err) {
    // Reading the keys also works if the names are too long for one response.
    if (hasCode(err, 'ERR_UNIMPLEMENTED') || hasCode(err, 'ERR_RESOURCE_EXHAUSTED')) return null;
    throw err;
  }
}

async function readAll(context: Context, client: KeelClient, request: UsageRequest): Promise<Report> {
  const reader = new UsageReader(client, context.timeoutMs);
  const progress = new Progress(context.io);
  try {
    const range = rangeOfPrefix(request.prefix);
    const { parts, results: counts, isPartial } = await findReadable(context, range, (part) => reader.count(part));
    const keys = counts.reduce((sum, count) => sum + count, 0);
    const show = (done: number): void => progress.show('reading keys and their history', done, keys);
    const ranking = await measure(reader, { ...request, parts }, show);
    return { ranking, revision: reader.revision, isPartial };
  } finally {
    progress.clear();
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
    for (const group of stretch.groups.values()) ranking.add(group);
    start = stretch.end;
  }
  return ranking;
}
