import { computed, signal } from '@preact/signals';
import { ApiError, callMember, currentMember, needsLogin, read, useMembers } from '../api/call.js';
import type { Member, MembersResponse, StatusAnswer } from '../api/messages.js';
import { hasGapSince, record } from './samples.js';
import type { Role } from './spans.js';
import { isVisible, whileVisible } from './while-visible.js';

export interface MemberRow {
  readonly id: string;
  readonly name: string;
  readonly url: string;
  /** Where this page calls it. */
  readonly origin: string;
  readonly isLearner: boolean;
  /** Null: it does not answer. */
  readonly status: MemberStatus | null;
}

export interface MemberStatus {
  /** Id of its leader; '0': it knows none. */
  readonly leader: string;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly answeredAt: number;
  readonly bytes: number;
  readonly quota: number;
  readonly version: string;
  readonly alarms: readonly string[];
}

export interface Leadership {
  readonly id: string;
  readonly name: string;
  /** Name of the leader before it; '' if this page saw none. */
  readonly after: string;
  readonly since: Date;
}

export const members = signal<readonly MemberRow[]>([]);
export const leadership = signal<Leadership | null>(null);
export const membersError = signal('');

export const commitIndex = computed(() => Math.max(0, ...members.value.map(({ status }) => status?.commitIndex ?? 0)));
/** Leader that a member names which is in the newest term; null: an election is on. */
export const leaderId = computed(() => {
  const known = members.value.flatMap(({ status }) => (status === null ? [] : [status]));
  const newest = Math.max(...known.map(({ term }) => term));
  const id = known.find(({ term, leader }) => term === newest && leader !== '0')?.leader ?? null;
  return members.value.find((member) => member.id === id)?.status ? id : null;
});

const blocked = new Set<string>();
document.addEventListener('securitypolicyviolation', ({ blockedURI }) => blocked.add(blockedURI));

/** The page's Content-Security-Policy lets it call only the members that the cluster had when the page was loaded. */
function isBlocked(origin: string): boolean {
  return [...blocked].some((url) => `${url}/`.startsWith(`${origin}/`));
}

/** Gives the role that the member itself reports, which the others may not agree with. */
export function roleOf({ id, url, isLearner, status }: MemberRow): Role {
  if (status === null) return url === '' ? 'unstarted' : isBlocked(url) ? 'blocked' : 'silent';
  if (status.leader === '0') return 'leaderless';
  if (status.leader !== id) return isLearner ? 'learner' : 'follower';
  const isDeposed = members.value.some(
    ({ status: other }) => other && other.leader !== '0' && other.term > status.term,
  );
  return isDeposed ? 'stale' : 'leader';
}

export function byName(a: { name: string }, b: { name: string }): number {
  return a.name.localeCompare(b.name, 'en', { numeric: true });
}

const POLL_MS = 1000;
/** A member is silent if it takes this much longer than the last list of the members did. */
const ANSWER_MS = 2000;
/** A poll waits this long for its calls. A later answer counts for the next poll, so a silent member holds up no other. */
const WAIT_MS = 300;

export function followMembers(): void {
  whileVisible(POLL_MS, poll);
}

/** A member that is known by another address than it advertises, such as that of the page itself. */
let home = { id: '', origin: '' };
let list: readonly Member[] = [];
let listing: Promise<void> | null = null;
let listingMs = 0;
/** The ids of the members whose status call is in flight. */
const pending = new Set<string>();
/** The outcomes of status calls since the last poll ended. */
const outcomes: { row: MemberRow; askedAt: number }[] = [];

async function poll(): Promise<void> {
  if (needsLogin.value) return;
  listing ??= listMembers().finally(() => {
    listing = null;
  });
  const isFirst = members.value.length === 0;
  if (isFirst) await listing;
  const calls = Promise.all(list.filter(({ ID }) => !pending.has(ID)).map(askStatus));
  await (isFirst ? calls : Promise.race([calls, new Promise((resolve) => setTimeout(resolve, WAIT_MS))]));
  const fresh = outcomes.splice(0).flatMap(({ row, askedAt }) => (hasGapSince(askedAt) ? [] : [row]));
  if (needsLogin.value || !isVisible.value || list.length === 0) return;
  const rows = [...members.value, ...fresh];
  members.value = list.flatMap(({ ID }) => rows.findLast(({ id }) => id === ID) ?? []).sort(byName);
  noteLeader();
  recordSample(fresh);
}

async function askStatus(member: Member): Promise<void> {
  const askedAt = Date.now();
  pending.add(member.ID);
  outcomes.push({ row: await rowOf(member), askedAt });
  pending.delete(member.ID);
}

function recordSample(fresh: readonly MemberRow[]): void {
  const states = members.value.map((row) => {
    // A silent member stays silent until it answers, but an old answer says nothing about the present.
    const isKnown = row.status === null || fresh.includes(row);
    return {
      id: row.id,
      name: row.name,
      state: isKnown ? { role: roleOf(row), term: row.status?.term ?? null } : null,
    };
  });
  // A member without a leader may lag by any number of revisions.
  const statuses = fresh.flatMap(({ status }) => (status === null || status.leader === '0' ? [] : [status]));
  const [newest] = statuses.sort((a, b) => b.revision - a.revision || b.answeredAt - a.answeredAt);
  record(states, newest === undefined ? null : { value: newest.revision, at: newest.answeredAt });
}

/** Prefers the leader, because a member that is cut off has an old list, and a learner refuses the call. */
async function listMembers(): Promise<void> {
  const leader = members.value.find(({ id }) => id === leaderId.value);
  try {
    const path = 'cluster/member/list';
    const askedAt = Date.now();
    const answer = await (leader
      ? callMember<MembersResponse>(leader.origin, path, {})
      : read<MembersResponse>(path, {}));
    listingMs = Date.now() - askedAt;
    if (home.id === '') {
      const origin = currentMember();
      const { header } = await callMember<StatusAnswer>(origin, 'maintenance/status', {});
      home = { id: header.member_id ?? '', origin };
    }
    list = answer.members ?? [];
    useMembers(list.flatMap(({ ID, clientURLs = [] }) => (ID === home.id ? [home.origin] : clientURLs.slice(0, 1))));
    membersError.value = '';
  } catch (err) {
    if (needsLogin.value) return;
    membersError.value = err instanceof ApiError ? err.message : String(err);
  }
}

async function rowOf({ ID: id, name = '', clientURLs = [], isLearner = false }: Member): Promise<MemberRow> {
  const url = clientURLs[0] ?? '';
  const origin = id === home.id ? home.origin : url;
  const row = { id, name: name || id, url, origin, isLearner };
  if (url === '' && id !== home.id) return { ...row, status: null };
  try {
    return { ...row, status: statusOf(id, await callMember(origin, 'maintenance/status', {}, listingMs + ANSWER_MS)) };
  } catch {
    return { ...row, status: null };
  }
}

function statusOf(id: string, answer: StatusAnswer): MemberStatus {
  const alarms = (answer.errors ?? []).flatMap((text) => {
    const [, member, alarm] = /memberID:(\d+) +alarm:(\w+)/.exec(text) ?? [];
    return alarm !== undefined && member === id ? [alarm] : [];
  });
  return {
    leader: answer.leader ?? '0',
    term: Number(answer.raftTerm ?? 0),
    commitIndex: Number(answer.raftIndex ?? 0),
    appliedIndex: Number(answer.raftAppliedIndex ?? 0),
    revision: Number(answer.header.revision ?? 0),
    answeredAt: Date.now(),
    bytes: Number(answer.dbSizeInUse ?? 0),
    quota: Number(answer.dbSizeQuota ?? 0),
    version: answer.version ?? '',
    alarms,
  };
}

function noteLeader(): void {
  const id = leaderId.value;
  const before = leadership.value;
  if (id === null || id === before?.id) return;
  const name = members.value.find((member) => member.id === id)?.name ?? id;
  leadership.value = { id, name, after: before?.name ?? '', since: new Date() };
}
