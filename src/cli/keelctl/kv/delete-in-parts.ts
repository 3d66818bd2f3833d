import * as wire from '../../../base/wire/index.js';
import { KeelError } from '../../../client/index.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import { Progress } from '../../../tools/terminal/progress.js';
import type { Context } from '../../common/context.js';
import { errorText } from '../../common/context.js';
import { call } from '../rpc.js';

/** Keys in a part. So many keys of usual length fit the smallest memory budget, and hold up other writes only briefly. */
const PART_KEYS = 10_000;

/**
 * Deletes a range with one request for each part, in key order. This is not atomic: each part has a revision of its own, and a
 * key that is put behind the current part meanwhile stays. @throws Fail, which says how many keys are gone
 */
export async function deleteInParts(
  context: Context,
  request: wire.DeleteRangeRequest,
): Promise<wire.DeleteRangeResponse> {
  const sum = wire.DeleteRangeResponse.make();
  const progress = new Progress(context.io);
  const { rangeEnd } = request;
  let { key } = request;
  let partKeys = PART_KEYS;
  try {
    for (;;) {
      const page = await call(context, wire.KV.Range, { key, rangeEnd, limit: partKeys, keysOnly: true }, 'read');
      progress.show('Deleting keys', sum.deleted, sum.deleted + page.count);
      const partEnd = page.more ? `${page.kvs.at(-1)!.key}\0` : rangeEnd;
      try {
        add(sum, await call(context, wire.KV.DeleteRange, { ...request, key, rangeEnd: partEnd }, 'write'));
        if (!page.more) return sum;
        key = partEnd;
      } catch (err) {
        if (!isTooLarge(err) || page.kvs.length <= 1) throw err;
        partKeys = Math.floor(page.kvs.length / 2);
      }
    }
  } catch (err) {
    if (!(err instanceof KeelError)) throw err;
    const wayOut = `${sum.deleted} keys were deleted before this error. Run the command again to delete the rest.`;
    throw new Fail(Exit.ERROR, `${errorText(err)}\n${wayOut}`);
  } finally {
    progress.clear();
  }
}

function add(sum: wire.DeleteRangeResponse, part: wire.DeleteRangeResponse): void {
  sum.header = part.header;
  sum.deleted += part.deleted;
  for (const kv of part.prevKvs) sum.prevKvs.push(kv);
}

function isTooLarge(err: unknown): boolean {
  return err instanceof KeelError && err.message.startsWith('keel: the write does not fit');
}
