import { computed, effect, signal } from '@preact/signals';
import type { JSX } from 'preact';
import { needsLogin } from '../api/call.js';
import { degraded } from '../state/degraded.js';
import type { Leadership, MemberRow } from '../state/members.js';
import { leaderId, leadership, members, membersError, roleOf } from '../state/members.js';
import { samples } from '../state/samples.js';
import type { Role } from '../state/spans.js';
import { clock } from './number-formats.js';

type Tone = 'good' | 'warn' | 'bad' | 'none';

const verdict = computed(() => judge(members.value, leaderId.value, membersError.value));
/** When the last trouble ended. It is null during trouble, and if the page has not watched the cluster since that end. */
const wellSince = signal<Date | null>(null);

let wasInTrouble = false;
effect(() => {
  const [tone] = verdict.value;
  if (samples.value.at(-1)?.afterGap || tone !== 'good') wellSince.value = null;
  else if (wasInTrouble) wellSince.value = new Date();
  wasInTrouble = tone === 'warn' || tone === 'bad';
});

/** State of the whole cluster in a sentence. */
export function Health(): JSX.Element {
  const [tone, text] = verdict.value;
  const since = leaderId.value === null ? '' : history(wellSince.value, leadership.value);
  return (
    <h1 class="health">
      <span class={`dot ${tone}`} aria-hidden="true" />
      <span>
        <span role="status">{text}</span> {since !== '' && <small>{since}</small>}
      </span>
    </h1>
  );
}

function judge(all: readonly MemberRow[], leader: string | null, error: string): [Tone, string] {
  if (needsLogin.value) return ['none', 'Not logged in'];
  if (all.length === 0) return error === '' ? ['none', 'Connecting'] : ['bad', error];
  const withRole = (...roles: Role[]) => all.filter((member) => roles.includes(roleOf(member)));
  const silent = withRole('silent', 'unstarted');
  if (silent.length === all.length) return ['bad', 'No member responds'];
  const name = all.find(({ id }) => id === leader)?.name;
  const quiet = silent.length === 0 ? '' : `${silent.map((member) => member.name).join(', ')} not responding`;
  if (name === undefined) return ['bad', quiet === '' ? 'No leader' : `No leader, ${quiet}`];
  const alarms = all.flatMap((member) => (member.status?.alarms ?? []).map((alarm) => `${alarm} at ${member.name}`));
  const trouble = [
    ...(quiet === '' ? [] : [quiet]),
    ...withRole('blocked').map((member) => `reload to see ${member.name}`),
    ...withRole('leaderless', 'stale').map((member) => `${member.name} not following`),
    ...alarms,
    ...degraded.value.map((what) => `${what} degraded`),
  ];
  if (trouble.length > 0) return ['warn', `${name} leads, ${trouble.join(', ')}`];
  return ['good', all.length === 1 ? `${name} is well` : `${name} leads, all ${all.length} members are well`];
}

function history(wellSince: Date | null, leader: Leadership | null): string {
  const parts = wellSince === null ? [] : [`since ${clock(wellSince)}`];
  if (leader?.after) parts.push(`(${leader.name} took over from ${leader.after} at ${clock(leader.since)})`);
  return parts.join(' ');
}
