import { computed, signal } from '@preact/signals';
import { ApiError, callMember, currentMember, needsLogin, read, useMembers } from '../api/call.js';
import type { Member, MembersResponse, StatusAnswer } from '../api/messages.js';
import { whileVisible } from './while-visible.js';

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
export const revision = computed(() => Math.max(0, ...members.value.map(({ status }) => status?.revision ?? 0)));
/** Leader that a member names which is in the newest term; null: an election is on. */
export const leaderId = computed(() => {
  const known = members.value.flatMap(({ status }) => (status === null ? [] : [status]));
  const newest = Math.max(...known.map(({ term }) => term));
  const id = known.find(({ term, leader }) => term === newest && leader !== '0')?.leader ?? null;
  return members.value.find((member) => member.id === id)?.status ? id : null;
});

const POLL_MS = 1000;
const ANSWER_MS = 2000;

export function followMembers(): void {
  whileVisible(POLL_MS, poll);
}

/** A member that is known by another address than it advertises, such as that of the page itself. */
let home = { id: '', origin: '' };

async function poll(): Promise<void> {
  if (needsLogin.value) return;
  try {
    const answer = await read<MembersResponse>('cluster/member/list', {});
    const list = answer.members ?? [];
    if (home.id === '') {
      const origin = currentMember();
      const { header } = await callMember<StatusAnswer>(origin, 'maintenance/status', {});
      home = { id: header.member_id ?? '', origin };
    }
    useMembers(list.filter(({ ID }) => ID !== home.id).flatMap(({ clientURLs }) => clientURLs?.slice(0, 1) ?? []));
    const rows = await Promise.all(list.map(rowOf));
    members.value = rows.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    membersError.value = '';
  } catch (err) {
    if (needsLogin.value) return;
    membersError.value = err instanceof ApiError ? err.message : String(err);
    if (err instanceof ApiError && err.code === 0)
      members.value = members.value.map((row) => ({ ...row, status: null }));
  }
  noteLeader();
}

async function rowOf({ ID: id, name = '', clientURLs = [], isLearner = false }: Member): Promise<MemberRow> {
  const url = clientURLs[0] ?? '';
  const origin = id === home.id ? home.origin : url;
  const row = { id, name: name || id, url, origin, isLearner };
  if (url === '' && id !== home.id) return { ...row, status: null };
  try {
    return { ...row, status: statusOf(id, await callMember(origin, 'maintenance/status', {}, ANSWER_MS)) };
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
