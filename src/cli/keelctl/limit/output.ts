import { formatDurationMs } from '../../../base/go/duration.js';
import type { LimitResponse, TopMember } from '../../../base/wire/index.js';
import { columnLines, shownName } from '../../common/printers/columns.js';
import { terminalSafeJson } from '../../common/printers/json.js';
import type { Output, Rows } from '../../common/printers/output.js';

export const LIMIT_OUTPUT: Output<LimitResponse> = {
  simple: ({ members }) => `${columnLines(limitRows(members)).join('\n')}\n`,
  rows: ({ members }) => limitRows(members),
  json: ({ members, stored, whyNotStored }) =>
    terminalSafeJson({ members: members.map(memberJson), stored, ...(!stored && { why_not_stored: whyNotStored }) }),
};

/** Has a row for each limit of each member, and one for a member that has none. */
export function limitRows(members: readonly TopMember[]): Rows {
  const rows = members.flatMap((member) => {
    const name = memberName(member);
    if (member.limits.length === 0) return member.error === '' ? [[name, '-', '-', '-', '(no limits)']] : [];
    return member.limits.map(({ client, callsPerSecond, secondsLeft, refused }) => [
      name,
      `${callsPerSecond}`,
      secondsLeft === 0 ? 'standing' : formatDurationMs(1000 * secondsLeft),
      `${refused}`,
      shownText(client),
    ]);
  });
  return { header: ['member', 'calls/s', 'ends in', 'refused', 'limit on'], rows };
}

export function memberName({ id, name }: TopMember): string {
  return name === '' ? id.toString(16) : shownText(name);
}

export function memberJson({ id, name, error, limits }: TopMember): object {
  const limitsJson = limits.map(({ client, callsPerSecond, secondsLeft, refused }) => ({
    client,
    calls_per_second: callsPerSecond,
    ...(secondsLeft === 0 ? { standing: true } : { seconds_left: secondsLeft }),
    refused,
  }));
  return { id: id.toString(16), name, ...(error !== '' && { error }), limits: limitsJson };
}

export function shownText(text: string): string {
  return shownName(Buffer.from(text).toString('latin1'));
}
