/** Changes the members of a cluster as a user does it, with etcdctl. */
import type { Cluster, Member } from '../cluster.js';
import { sleep } from '../member-process.js';
import { ctl, ctlAt, tryCtl } from './etcdctl.js';
import type { Kind } from './options.js';

/** An ID is derived from the URLs and the second, so a member that is added again at once has a removed ID, and is "not found". */
const NOT_YET = /unhealthy cluster|not enough started|in sync with leader|member not found/;
const PATIENCE_MS = 60_000;

export interface ListedMember {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
}

export async function listMembers(cluster: Cluster): Promise<ListedMember[]> {
  const lines = (await ctl(cluster, 'member', 'list')).trim().split('\n');
  return lines
    .map((line) => line.split(', '))
    .map(([id = '', , name = '', , , isLearner]) => ({ id, name, isLearner: isLearner === 'true' }));
}

export async function idOf(cluster: Cluster, name: string): Promise<string> {
  const listed = (await listMembers(cluster)).find((member) => member.name === name);
  if (!listed) throw new Error(`the cluster has no member ${name}`);
  return listed.id;
}

/** Runs `etcdctl member`. Repeats a change of members, which etcd refuses for some seconds after a member has connected. */
export async function changeMembers(
  cluster: Cluster,
  args: readonly string[],
  at?: readonly Member[],
): Promise<string> {
  for (const deadline = Date.now() + PATIENCE_MS; ; await sleep(250)) {
    const { code, out, err } = await tryCtl(cluster, ['member', ...args], at);
    if (code === 0) return out;
    if (Date.now() > deadline || !NOT_YET.test(err)) throw new Error(`etcdctl member ${args.join(' ')}: ${err}`);
  }
}

/** Adds a member, starts it and waits until it serves. */
export async function addMember(cluster: Cluster, name: string, kind: Kind, { learner = false } = {}): Promise<Member> {
  const member = await cluster.newcomer(name, kind);
  await changeMembers(cluster, ['add', name, `--peer-urls=${member.peerUrl}`, ...(learner ? ['--learner'] : [])]);
  member.isServing = false;
  await cluster.join(member);
  member.isServing = !learner;
  return member;
}

/** Asks a member of the other kind than the leader, or else the leader: with users, etcd 3.5 cannot pass it on to an etcd. */
export async function promote(cluster: Cluster, name: string): Promise<void> {
  const leader = cluster.member(await cluster.leader());
  const other = cluster.serving.find(({ kind, process }) => kind !== leader.kind && process.running);
  await changeMembers(cluster, ['promote', await idOf(cluster, name)], [other ?? leader]);
  cluster.member(name).isServing = true;
}

/** Removes a member, which then ends by itself unless it is stopped first. @returns how it ended */
export async function removeMember(cluster: Cluster, name: string, { stops = true } = {}): Promise<string> {
  const member = cluster.member(name);
  const id = await idOf(cluster, name);
  member.isServing = false;
  await changeMembers(cluster, ['remove', id]);
  const how = await (stops ? member.process.stop() : member.process.exited());
  await cluster.forget(name);
  return how;
}

/** Puts a new member in the place of another, which hands leadership on before it leaves. */
export async function replaceMember(cluster: Cluster, old: string, name: string, kind: Kind): Promise<void> {
  await addMember(cluster, name, kind, { learner: true });
  await promote(cluster, name);
  if ((await cluster.leader()) === old) await makeLeader(cluster, name);
  await removeMember(cluster, old);
}

/** Hands leadership to a member. */
export async function makeLeader(cluster: Cluster, name: string): Promise<void> {
  const leader = await cluster.leader();
  if (leader !== name) await ctlAt(cluster, cluster.member(leader), 'move-leader', await idOf(cluster, name));
}
