import type { JSX } from 'preact';
import { degraded } from '../state/degraded.js';
import type { MemberRow } from '../state/members.js';
import { commitIndex, leaderId, members, roleOf } from '../state/members.js';
import { roundTrips } from '../state/round-trips.js';
import { BackupLine } from './backup-line.js';
import { grouped, size } from './number-formats.js';
import { ROLE_NAMES } from './role-names.js';

export function MemberTable(): JSX.Element | null {
  if (members.value.length === 0) return null;
  return (
    <section class="members" aria-label="Members">
      <table>
        <thead>
          <tr>
            <th>Member</th>
            <th>Role</th>
            <th class="number wide">Term</th>
            <th class="number wide">Index</th>
            <th class="number" title="Log entries that it has not applied yet">
              Lag
            </th>
            <th class="number">Data</th>
            <th class="number wide" title="From the leader to this member and back">
              Round trip
            </th>
            <th class="wide">Address</th>
          </tr>
        </thead>
        <tbody>
          {members.value.map((member) => (
            <Row key={member.id} member={member} />
          ))}
        </tbody>
      </table>
      <BackupLine />
    </section>
  );
}

function Row({ member }: { member: MemberRow }): JSX.Element {
  const { id, name, url, status } = member;
  const role = roleOf(member);
  if (status === null) {
    return (
      <tr class={role}>
        <th scope="row">{name}</th>
        <td colSpan={6}>{ROLE_NAMES[role]}</td>
        <td class="wide">{url}</td>
      </tr>
    );
  }
  const lag = Math.max(0, commitIndex.value - status.appliedIndex);
  // The last round trip says nothing about a member that has lost the leader since.
  const trip = status.leader === leaderId.value ? roundTrips.value.get(id) : undefined;
  const isImpaired = status.alarms.length > 0 || degraded.value.includes(name);
  const full = status.quota > 0 ? status.bytes / status.quota : 0;
  return (
    <tr class={isImpaired ? `${role} impaired` : role}>
      <th scope="row">{name}</th>
      <td>
        {ROLE_NAMES[role]}
        {status.alarms.map((alarm) => (
          <strong key={alarm} class="alarm">
            {alarm}
          </strong>
        ))}
      </td>
      <td class="number wide">{grouped(status.term)}</td>
      <td class="number wide">{grouped(status.appliedIndex)}</td>
      <td class="number">{grouped(lag)}</td>
      <td class={full > 0.8 ? 'number full' : 'number'} title={quota(status.quota)}>
        {size(status.bytes)}
      </td>
      <td class="number wide">{trip === undefined ? '' : `${trip.toFixed(trip < 10 ? 1 : 0)} ms`}</td>
      <td class="wide">{url}</td>
    </tr>
  );
}

function quota(bytes: number): string {
  return bytes > 0 ? `of ${size(bytes)}` : 'without a limit';
}
