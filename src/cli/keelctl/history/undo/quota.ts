/** An undo stores the old values a second time, while the history still has them. That can exhaust the quota. */
import { existsSync } from 'node:fs';
import { memberQuota } from '../../../../tools/members/member-metrics.js';
import { PROGRAM } from '../../../../tools/terminal/about.js';
import { formatBytes } from '../../../../tools/terminal/format-bytes.js';
import type { Plan } from '../../../../tools/undo/plan.js';
import type { Live } from '../../../../tools/undo/sources/live.js';
import type { Context } from '../../../common/context.js';
import { readsFile } from '../choose-source.js';

/** etcd's default, for a server that does not tell its quota. */
const DEFAULT_QUOTA_BYTES = 2 * 2 ** 30;
/** Share of the quota above which a plan warns. The rest allows for the error of the estimate, and for other writers. */
const SAFE_SHARE = 0.95;
const PAGE_BYTES = 4096;
/** Bytes of a row in the database beyond its key and value. */
const ROW_OVERHEAD_BYTES = 64;

/** @returns null if the rest of the plan fits, or if the user may not read the member's status */
export async function quotaWarning(context: Context, live: Live, plan: Plan): Promise<string | null> {
  const status = await live.client.maintenance.status().catch(() => null);
  if (status === null) return null;
  const { dbSize, dbSizeInUse } = status;
  const told = await memberQuota(status, context.endpoints[0]!, context.clientOptions().tls);
  const quota = told ?? DEFAULT_QUOTA_BYTES;
  let needed = 0;
  for await (const step of plan.unwritten()) needed += storedBytes(step.key.length + plan.value(step).length);
  // Writes reuse free pages, but the quota is checked against the size of the whole file.
  const fits = dbSizeInUse + needed < SAFE_SHARE * quota && dbSize + Math.min(needed, (1 - SAFE_SHARE) * quota) < quota;
  if (fits) return null;
  const limit = `${told === null ? 'the default' : 'its'} quota of ${formatBytes(quota)}`;
  return (
    `this plan needs up to ${formatBytes(Math.ceil(needed))}, and the database has ${formatBytes(dbSize)} already, with ${limit}. ` +
    `It may raise the NOSPACE alarm, which stops the puts of all clients.\n${makingRoom(context, live, plan)}`
  );
}

/** Says how to get space without losing the old values. */
export function makingRoom({ flags }: Context, live: Live, plan: Plan): string {
  const file = unusedFileName();
  const again = `repeat this command${readsFile(flags) ? '' : ` with --snapshot ${file}`}`;
  return [
    'Give the members a larger quota. Or, if history takes the space, take these steps. Never compact before the snapshot is saved:',
    `  1. ${PROGRAM} snapshot save ${file}`,
    `  2. ${PROGRAM} compact ${live.revision}`,
    `  3. ${PROGRAM} defrag, for each member, and then ${PROGRAM} alarm disarm`,
    `  4. ${plan.isKept ? plan.continueCommand : again}`,
  ].join('\n');
}

/** `snapshot save` overwrites a file, and the snapshot of an earlier attempt may be the only copy of the old values. */
function unusedFileName(): string {
  let name = 'before-undo.db';
  for (let attempt = 2; existsSync(name); attempt++) name = `before-undo-${attempt}.db`;
  return name;
}

/** Estimates the space of a row in bbolt, which fills a page to 90% and puts at least two rows into a node. Keel needs less. */
function storedBytes(keyAndValueBytes: number): number {
  const row = keyAndValueBytes + ROW_OVERHEAD_BYTES;
  const rowsPerNode = Math.max(2, Math.floor((0.9 * PAGE_BYTES) / row));
  return (Math.ceil((rowsPerNode * row) / PAGE_BYTES) * PAGE_BYTES) / rowsPerNode;
}
