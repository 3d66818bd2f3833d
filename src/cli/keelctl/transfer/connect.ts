import type { KeelClient } from '../../../client/index.js';
import { keepYoungGenerationSmall } from '../../../tools/v8/heap-flags.js';
import type { Context } from '../../common/context.js';
import { connectForBulk } from '../history/open-live.js';

/** Under a steady stream of keys, V8 would let the young generation grow to 128 MiB. */
const YOUNG_BYTES_MAX = 16 << 20;

/** Prepares an export or an import. The prompt for a password goes to stderr, since stdout may be the exported file. */
export async function connectForTransfer(context: Context): Promise<KeelClient> {
  const { io } = context;
  await context.askCredentials({ ...io, out: (prompt) => io.err(String(prompt)) });
  keepYoungGenerationSmall(YOUNG_BYTES_MAX);
  return connectForBulk(context);
}
