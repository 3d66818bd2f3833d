/** What happens to the first cluster. Each change lets the second world act while the cluster is most open to a mistake. */
import { AS_ROOT } from '../../../caller.js';
import type { SimNode } from '../../../env/node.js';
import type { FirstWorld } from './first-world.js';
import { describe, urlOf } from './machines.js';
import type { SecondWorld } from './second-world.js';

type Change = (first: FirstWorld, second: SecondWorld) => void;

const MEMBERS_MAX = 5;

/** Returns the changes that the manual allows now. The caller starts the members that a change leaves stopped. */
export function possibleChanges({ members, present, absent, mode, scheme }: FirstWorld): Change[] {
  const changes = [serve, restart, restart, restartAll, move];
  const canSpareOne = present.length - 1 > members.length / 2;
  if (members.length < MEMBERS_MAX) changes.push(add);
  if (members.length === 1) changes.push(addClone, addClone);
  if (canSpareOne) changes.push(replace, replace, isolate);
  if (absent !== null) changes.push(bringBack);
  else if (canSpareOne) changes.push(takeDown, takeDown);
  if (absent === null && mode === '--members-file') changes.push(moveAll);
  if (absent === null && scheme === 'http') changes.push(moveToHttps);
  if (present.length > 1 && scheme === 'https') changes.push(restartBesidePlainCopy, restartBesidePlainCopy);
  return changes;
}

function serve(first: FirstWorld, second: SecondWorld): void {
  const term = (): number => first.leader().member!.status().raftTerm;
  const before = term();
  second.act(first.rng.pick(first.members));
  if (term() !== before) first.report('the cluster has lost its leader, although nothing has happened to it');
}

function stop(first: FirstWorld, node: SimNode): void {
  first.note(`${describe(node)} stops`);
  node.crash(first.rng.pick(['process', 'mixed']));
}

function restart(first: FirstWorld, second: SecondWorld): void {
  const node = first.rng.pick(first.present);
  stop(first, node);
  second.act(node);
}

function restartAll(first: FirstWorld, second: SecondWorld): void {
  for (const node of first.present) stop(first, node);
  const early = first.rng.pick(first.present);
  first.note(`${describe(early)} starts before the others`);
  early.start();
  second.act(first.rng.pick(first.members));
}

/** All members stop. One comes back early, perhaps on an empty disk, and finds a copy without TLS at a peer's address. */
function restartBesidePlainCopy(first: FirstWorld, second: SecondWorld): void {
  const { rng, mode, present, members } = first;
  const [down, returning] = rng.shuffle([...present]) as [SimNode, SimNode];
  for (const node of present) stop(first, node);
  // An operator who has set --allow-peer-tls-change has told empty members to believe such a copy.
  const mayBeEmpty = mode === '--members-file' && !first.allowsTlsChange && present.length - 1 > members.length / 2;
  const isEmpty = mayBeEmpty && rng.chance(1, 2);
  if (isEmpty) first.members = members.filter((node) => node !== returning);
  const early = isEmpty ? first.addMachine(returning.config.name, urlOf(returning)) : returning;
  const url = second.answerWithoutTls(down, early);
  first.note(`${describe(early)} starts before the others${isEmpty ? ', on an empty disk' : ''}`);
  early.start();
  first.wait(9000);
  second.evict(url);
}

/** Cuts a member off from its cluster, but not from the second world. */
function isolate(first: FirstWorld, second: SecondWorld): void {
  const { net } = first.cluster;
  const node = first.rng.pick(first.present);
  first.note(`${describe(node)} is cut off`);
  for (const { name } of first.members) {
    net.cut(node.name, name);
    net.cut(name, node.name);
  }
  second.act(first.rng.pick(first.members));
  net.healAll();
  // An election that the partition has caused may still be under way.
  first.wait(2000);
}

function takeDown(first: FirstWorld, second: SecondWorld): void {
  first.absent = first.rng.pick(first.members);
  first.note(`${describe(first.absent)} stops, and stays down`);
  first.absent.crash('process');
  second.act(first.absent);
}

export function bringBack(first: FirstWorld): void {
  if (first.absent !== null) first.note(`${describe(first.absent)} comes back`);
  first.absent = null;
}

function moveTo(first: FirstWorld, node: SimNode, url: string): void {
  first.note(`${describe(node)} moves to ${url}`);
  if (new URL(url).host !== new URL(urlOf(node)).host) first.vacated.set(urlOf(node), node.config.name);
  node.configure({ advertisePeerUrls: [url] });
  first.announce((leader, done) => leader.memberUpdate(first.idOf(node), [url], AS_ROOT, done));
  first.wait(first.rng.pick([200, 1200]));
  node.crash('process');
}

function move(first: FirstWorld, second: SecondWorld): void {
  const node = first.rng.pick(first.present);
  moveTo(first, node, first.freshUrl(node));
  second.act(node);
}

function moveAll(first: FirstWorld, second: SecondWorld): void {
  for (const node of first.members) stop(first, node);
  for (const node of first.members) moveTo(first, node, first.freshUrl(node));
  second.act(first.rng.pick(first.members));
}

function moveToHttps(first: FirstWorld, second: SecondWorld): void {
  first.scheme = 'https';
  const copied = first.rng.pick(first.members);
  for (const node of first.members) {
    moveTo(first, node, urlOf(node).replace('http:', 'https:'));
    if (node === copied) second.act(node);
    first.settle();
  }
}

function join(first: FirstWorld, name: string, url: string): void {
  first.note(`${name}=${url} is added`);
  const node = first.addMachine(name, url);
  // With --auto-rejoin, a new member takes its ID only if all members answer. As a voter, it could cost the quorum meanwhile.
  const isLearner = first.mode === '--auto-rejoin' && first.absent !== null;
  first.announce((leader, done) => leader.memberAdd({ peerUrls: [url], isLearner }, AS_ROOT, done));
  if (!isLearner) return;
  first.serveAll([node]);
  first.wait(500);
  first.announce((leader, done) => leader.memberPromote(node.member!.memberId, AS_ROOT, done));
}

function freshName({ nodes }: FirstWorld): string {
  return `m${nodes.length + 1}`;
}

function add(first: FirstWorld, second: SecondWorld): void {
  const near = first.rng.pick(first.members);
  second.act(near);
  join(first, freshName(first), first.freshUrl(near));
}

/** The new machine is a clone of the only member, and the operator empties its data directory only after a first start. */
function addClone(first: FirstWorld, second: SecondWorld): void {
  const original = first.members[0]!;
  const [name, url] = [freshName(first), first.freshUrl(original)];
  join(first, name, url);
  second.tryClone(original, name, url);
}

function replace(first: FirstWorld, second: SecondWorld): void {
  const { rng, mode } = first;
  const dead = rng.pick(first.present);
  first.note(`${describe(dead)} dies`);
  dead.crash('process');
  first.vacated.set(urlOf(dead), dead.config.name);
  if (rng.chance(3, 4)) {
    second.foundStrangers(urlOf(dead));
    first.wait(rng.pick([0, 4000]));
  }
  second.act(dead);
  const recorded = first.leader().member!.members();
  if (recorded.every(({ id }) => id !== first.idOf(dead))) first.report(`${describe(dead)} has lost its seat`);
  first.members = first.members.filter((node) => node !== dead);
  // A list removes a name only while all voters that stay are running.
  const name = first.absent === null && rng.chance(1, 3) ? freshName(first) : dead.config.name;
  const url = name === dead.config.name && rng.chance(1, 2) ? urlOf(dead) : first.freshUrl(dead);
  first.vacated.delete(url);
  second.evict(url);
  if (mode === '--auto-rejoin' && url === urlOf(dead)) {
    first.note(`${describe(first.addMachine(name, url))} starts on an empty disk`);
    return;
  }
  if (mode !== '--members-file') first.announce((leader, done) => leader.memberRemove(first.idOf(dead), AS_ROOT, done));
  // As in etcd, an added member's ID is a hash of its URLs and the current second, and a removed ID is never taken again.
  if (url === urlOf(dead)) first.wait(1000);
  join(first, name, url);
}
