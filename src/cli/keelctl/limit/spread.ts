/** What `keelctl limit` and `keelctl quota` share: both change rules at all members, and say whether the change is stored. */
import type { TopMember } from '../../../base/wire/index.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Context } from '../../common/context.js';
import { memberName } from './output.js';

const FORMATS = ['simple', 'table', 'json'];

interface Spread {
  readonly members: readonly TopMember[];
  readonly stored: boolean;
  readonly whyNotStored: string;
}

/** Refuses a format that cannot be printed. Call it before anything has changed. */
export function mustBePrintable({ flags }: Context): void {
  const format = flags.string('write-out');
  if (!FORMATS.includes(format)) throw new Fail(Exit.BAD_FEATURE, `${format} not supported as output format`);
}

/** Says whether a change is stored. */
export function reportChange({ flags, io }: Context, { members, stored, whyNotStored }: Spread): void {
  // Keel 0.12.0 sends neither field.
  const why = whyNotStored || 'the member that was asked runs an older Keel';
  if (flags.string('write-out') !== 'json')
    io.out(stored ? 'The change is stored in the cluster.\n' : `The change is not stored: ${why}.\n`);
  const failed = members.filter(({ error }) => error !== '');
  if (failed.length === 0) return;
  throw new Fail(
    Exit.ERROR,
    failed.map((member) => `${memberName(member)} has not confirmed the change: ${member.error}`).join('; '),
  );
}

/** Warns of what a list cannot show. */
export function reportList({ io }: Context, { members, whyNotStored }: Spread): void {
  for (const member of members)
    if (member.error !== '') io.err(`${memberName(member)} is not listed: ${member.error}\n`);
  if (whyNotStored !== '') io.err(`Warning: a change is not stored: ${whyNotStored}\n`);
}
