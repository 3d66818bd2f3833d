import type { JSX } from 'preact';
import { fromText, shown } from '../api/bytes.js';
import type { TopMember } from '../api/messages.js';
import { duration, grouped } from './number-formats.js';

/** The limits of `keelctl limit`, member by member. It shows nothing while there are none. */
export function LimitTable({ members }: { readonly members: readonly TopMember[] }): JSX.Element | null {
  const rows = members.flatMap(({ ID, name = ID, limits = [] }) => limits.map((limit) => ({ ID, name, ...limit })));
  if (rows.length === 0) return null;
  return (
    <table aria-label="Limits">
      <thead>
        <tr>
          <th>Limit on</th>
          <th>Member</th>
          <th class="number">Calls/s</th>
          <th class="number">Ends in</th>
          <th class="number">Refused</th>
        </tr>
      </thead>
      <tbody>
        {rows.map(({ ID, name, client, calls_per_second = 0, seconds_left, refused = 0 }) => (
          <tr key={`${ID} ${client}`}>
            <th scope="row">
              <code>{shown(fromText(client))}</code>
            </th>
            <td>{name}</td>
            <td class="number">{grouped(Number(calls_per_second))}</td>
            <td class="number">{seconds_left === undefined ? 'standing' : duration(Number(seconds_left))}</td>
            <td class="number">{grouped(Number(refused))}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
