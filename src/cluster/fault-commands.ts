/** The commands that inject faults and heal them. Each returns a text that says what is now true, or throws an error. */
import { isRunning } from './cluster-view.js';
import type { ControlRequest } from './control.js';
import { describeFault } from './faults.js';
import type { LocalMembers } from './local-members.js';
import { removedText } from './local-members.js';
import { statusLine } from './status.js';

/** Turns `leader` and `follower` into a member's name, unless a member has that name. */
export async function resolveName(members: LocalMembers, word = '', other?: string): Promise<string> {
  if (members.has(word) || (word !== 'leader' && word !== 'follower')) return members.get(word).settings.name;
  const view = await members.afterElection();
  const found = word === 'leader' ? view.leader : view.followerBeside(other);
  if (found === undefined)
    throw new Error(`there is no ${word}, so name a member. The status is: ${statusLine(view.status)}`);
  return found.name;
}

export async function endMember(members: LocalMembers, { command, member }: ControlRequest): Promise<string> {
  const name = await resolveName(members, member);
  const { process } = members.get(name);
  if (process.state === 'down') throw new Error(`${name} is not running`);
  await (command === 'kill' ? process.kill() : members.stop(name));
  return `${command === 'kill' ? 'killed' : 'stopped'} ${name}`;
}

export async function pause(members: LocalMembers, { member }: ControlRequest): Promise<string> {
  const name = await resolveName(members, member);
  await members.pause(name);
  return `${name} is paused; "keel cluster resume ${name}" ends that`;
}

/** A paused member has no role any more, so `leader` and `follower` mean the role in which it was paused. */
export async function resume(members: LocalMembers, { member: word }: ControlRequest): Promise<string> {
  const paused = members.config.members.map(({ name }) => name).filter((name) => members.faults.isPaused(name));
  const names = paused.filter(
    (name) => word === undefined || word === (members.has(word) ? name : members.get(name).pausedAs),
  );
  if (names.length === 0) {
    throw new Error(
      paused.length === 0
        ? 'no member is paused'
        : `${word} is not paused; the paused members are ${paused.join(', ')}`,
    );
  }
  await Promise.all(names.map((name) => members.faults.resume(name)));
  return [`resumed ${names.join(', ')}`, ...(await awaitService(members, names))].join('\n');
}

export async function cut(members: LocalMembers, { member, peer, oneWay = false }: ControlRequest): Promise<string> {
  const name = await resolveName(members, member, peer);
  const other = peer === undefined ? undefined : await resolveName(members, peer, name);
  mustHavePeers(members, name);
  return `${describeFault(await members.faults.cut(name, other, { oneWay }))}; "keel cluster heal" ends that`;
}

export async function slow(members: LocalMembers, { member, byMs = 0, disk = false }: ControlRequest): Promise<string> {
  const name = await resolveName(members, member);
  if (!disk) mustHavePeers(members, name);
  return `${describeFault(await members.faults.slow(name, { byMs, disk }))}; "keel cluster heal" ends that`;
}

function mustHavePeers({ config }: LocalMembers, name: string): void {
  if (config.members.length > 1) return;
  throw new Error(
    `${name} is the only member, and this fault acts on the links between members; "keel cluster add" adds one`,
  );
}

export async function heal(members: LocalMembers): Promise<string> {
  await members.faults.heal();
  const all = (await members.view()).members;
  const running = all.filter(({ state }) => isRunning(state)).map(({ name }) => name);
  const down = all.filter(({ state }) => state === 'down');
  return [
    'all faults have ended',
    ...(await awaitService(members, running)),
    ...down.map(({ name }) =>
      members.get(name).process.wasRemoved
        ? removedText(name)
        : `${name} is down; "keel cluster restart ${name}" starts it`,
    ),
  ].join('\n');
}

/** @returns a line for each of these members that cannot serve */
export async function awaitService(members: LocalMembers, names: readonly string[]): Promise<string[]> {
  const obstacles = await Promise.all(names.map((name) => members.untilServes(name)));
  return names.flatMap((name, i) =>
    obstacles[i] === null ? [] : [`${name} listens, but does not serve: ${obstacles[i]}`],
  );
}
