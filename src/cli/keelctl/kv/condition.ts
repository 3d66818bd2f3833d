/** The conditions of `put` and `del`. */
import { quoteLatin1 } from '../../../base/go/quote.js';
import * as wire from '../../../base/wire/index.js';
import { KeelError } from '../../../client/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Context } from '../../common/context.js';
import { errorText } from '../../common/context.js';
import type { Flags } from '../../common/flags.js';
import { flag } from '../../common/flags.js';
import { call } from '../rpc.js';
import { RANGE } from './output.js';

export const CONDITION_FLAGS = [
  flag('if-missing', 'bool', 'false', 'only if the key does not exist; exit with 7 otherwise'),
  flag('if-mod-rev', 'uint', '0', 'only if the key was last changed at this revision; exit with 7 otherwise'),
];

/** @returns the mod revision that the key must have, which is 0 for a missing key, or null without a condition */
export function expectedRevision(flags: Flags): number | null {
  if (!flags.changed('if-mod-rev')) return flags.bool('if-missing') ? 0 : null;
  if (flags.bool('if-missing')) throw badArgs('give `--if-missing` or `--if-mod-rev`, not both');
  return flags.int('if-mod-rev');
}

/** Writes if the key has this mod revision. @throws Fail (7) if it has another, and Fail (1) for all other errors */
export async function writeIf<Response>(
  context: Context,
  key: string,
  modRevision: number,
  write: wire.RequestOp,
): Promise<Response> {
  const { CompareResult, CompareTarget, OpKind, TargetUnion } = wire;
  const compare = {
    key,
    result: CompareResult.EQUAL,
    target: CompareTarget.MOD,
    targetUnion: TargetUnion.MOD_REVISION,
    modRevision,
  };
  const read = wire.makeRequestOp(OpKind.RANGE, { ...wire.makeRangeRequest(), key, keysOnly: true });
  const request = { compare: [{ ...wire.makeCompare(), ...compare }], success: [write], failure: [read] };
  // This is never repeated once it may have been applied: a second attempt would find the first one's write, and report a conflict.
  const { header, succeeded, responses } = await call(context, wire.KV.Txn, request, 'write').catch((err) => {
    const isUnknown = err instanceof KeelError && err.mayHaveHappened;
    const advice = isUnknown ? '\nThe write may have been applied. Read the key before you try again.' : '';
    throw err instanceof Fail ? err : new Fail(Exit.ERROR, errorText(err) + advice);
  });
  const response = { ...responses[0]!.response, header };
  if (succeeded) return response as Response;
  const present = response as wire.RangeResponse;
  if (['json', 'fields', 'protobuf'].includes(context.flags.string('write-out'))) context.printer.print(RANGE, present);
  const state = present.kvs[0] ? `has revision ${present.kvs[0].modRevision}` : 'is missing (revision 0)';
  throw new Fail(Exit.CONDITION_FAILED, `condition failed: key ${quoteLatin1(key)} ${state}`);
}
