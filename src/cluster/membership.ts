/** `keel cluster add` and `remove`. Each skips the steps that are already done, so it can be run again after a failure. */
import { accessSync, constants, existsSync, realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../client/index.js';
import { KeelClient, KeelError } from '../client/index.js';
import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import { hasData, nameProblem } from './cluster-config.js';
import type { MemberEntry } from './config-file.js';
import { editConfig, entryOf, withMember, withoutMember } from './config-file.js';
import type { ControlRequest } from './control.js';
import { awaitService } from './fault-commands.js';
import type { LocalMembers } from './local-members.js';
import { statusLine } from './status.js';
import { isSameMember } from './stored-members.js';
import { claimsOf, takenPorts } from './taken-ports.js';

/** The cluster refuses a change until its members have been connected for 5 s, and a promotion until the learner has caught up. */
const RETRY_MS = 15_000;
const PASSING = ['ERR_UNHEALTHY', 'ERR_LEARNER_NOT_READY'];
const NEEDS_ROOT = ['ERR_USER_EMPTY', 'ERR_PERMISSION_DENIED', 'ERR_AUTH_FAILED'];

export async function add(
  members: LocalMembers,
  reread: () => ClusterConfig,
  request: ControlRequest,
): Promise<string> {
  const config = reread();
  const { file } = config;
  const name = request.member ?? freeName(config, members);
  const problem = nameProblem(name);
  if (problem !== null) throw new Error(`the name ${problem}`);
  if (config.dataDir !== members.config.dataDir)
    throw new Error(`"dataDir" has changed in ${file}; change it back first`);
  return withClient(members, request, async (client, stored) => {
    const known = memberNamed(config, name);
    mustBeNew(name, known, stored);
    if (known === undefined) {
      const entry = await newEntry(config, members.config, name);
      editConfig(file, (text) => withMember(text, entry));
    }
    const settings = memberNamed(reread(), name)!;
    try {
      await joinCluster(members, client, settings, stored);
    } catch (err) {
      const after = await client.cluster.memberList().catch(() => null);
      if (after === null || findStored(after.members, settings) !== undefined) {
        const ways = `"keel cluster add ${name}" tries again, and "keel cluster remove ${name}" gives up`;
        throw new Error(`${(err as Error).message}\n${name} is in the file, but has not joined fully: ${ways}`);
      }
      if (known === undefined) editConfig(file, (text) => withoutMember(text, name));
      throw err;
    }
    return `added ${name}, which is in ${file} and serves at ${settings.clientUrls.join()}`;
  });
}

/** An unfinished `add` leaves a learner of this name, or a member that has never started. */
function mustBeNew(name: string, inFile: ClusterMember | undefined, stored: readonly Member[]): void {
  const listed = inFile && findStored(stored, inFile);
  if (stored.some((one) => one.name === name && (one !== listed || !one.isLearner)))
    throw new Error(`${name} is a member already`);
  if (listed?.name && listed.name !== name)
    throw new Error(`${name} has the peer URL of the member ${listed.name}; give it another one`);
  if (inFile !== undefined && listed === undefined && hasData(inFile)) {
    throw new Error(
      `${inFile.dataDir} has the data of an earlier member; give ${name} another "dataDir", or move that directory away`,
    );
  }
}

/** The member joins as a learner, so that the cluster keeps its quorum if the member fails to start. */
async function joinCluster(
  members: LocalMembers,
  { cluster }: KeelClient,
  settings: ClusterMember,
  stored: readonly Member[],
): Promise<void> {
  const { name, peerUrls } = settings;
  const isListed = findStored(stored, settings) !== undefined;
  const all = isListed ? stored : (await patiently(() => cluster.memberAdd(peerUrls, { isLearner: true }))).members;
  members.set(settings);
  await members.stop(name);
  members.start(
    name,
    all.map((one) => ({ name: one.name, peerURLs: one.peerUrls })),
  );
  const [obstacle] = await awaitService(members, [name]);
  if (obstacle !== undefined) throw new Error(obstacle);
  const { id, isLearner } = findStored(all, settings)!;
  if (isLearner) await patiently(() => cluster.memberPromote(id));
  // The member refuses writes until it has applied its own promotion.
  await members.untilServes(name);
}

export async function remove(members: LocalMembers, config: ClusterConfig, request: ControlRequest): Promise<string> {
  const { member: name = '' } = request;
  const settings = memberNamed(members.config, name) ?? memberNamed(config, name);
  const isLast = new Error(`${name} is the last member, and cannot be removed; "keel cluster stop" stops it`);
  if (config.members.every((one) => one.name === name)) throw isLast;
  const path = realpathSync(config.file);
  for (const needed of [path, dirname(path)]) accessSync(needed, constants.W_OK);
  const wasMember = await withClient(members, request, async ({ cluster }, stored) => {
    const atUrl = settings && findStored(stored, settings);
    const listed = stored.find((one) => one.name === name) ?? (atUrl?.name === '' ? atUrl : undefined);
    if (listed === undefined && settings === undefined) throw members.unknown(name);
    if (listed === undefined) return false;
    if (stored.every((one) => one === listed || one.isLearner)) throw isLast;
    await patiently(() => cluster.memberRemove(listed.id)).catch(async (err) => {
      // The answer can be lost, for example when the leader removes itself.
      if ((await cluster.memberList()).members.some(({ id }) => id === listed.id)) throw err;
    });
    return true;
  });
  if (members.has(name)) await members.delete(name);
  editConfig(config.file, (text) => withoutMember(text, name));
  await members.afterElection();
  const data = settings !== undefined && hasData(settings) ? `; its data stays in ${settings.dataDir}` : '';
  return `removed ${name}${wasMember ? ' from the cluster and' : ', which was no member,'} from ${config.file}${data}`;
}

/** Calls `work` with a client of a member that serves, and with the cluster's list of members. */
async function withClient<T>(
  members: LocalMembers,
  { member, user }: ControlRequest,
  work: (client: KeelClient, stored: Member[]) => Promise<T>,
): Promise<T> {
  const view = await members.afterElection();
  const { leader } = view;
  if (leader === undefined)
    throw new Error(`a change of members needs a quorum. The status is: ${statusLine(view.status)}`);
  const others = view.members.filter((one) => one !== leader && one.state === 'up' && !one.report?.isLearner);
  const asked = (leader.name === member && others.find((one) => view.obstacleOf(one) === null)) || leader;
  const { tls } = members.config;
  const client = new KeelClient({ endpoints: [...asked.clientUrls], ...(tls && { tls }), ...(user && { auth: user }) });
  try {
    return await work(client, (await client.cluster.memberList()).members);
  } catch (err) {
    if (!(err instanceof KeelError)) throw err;
    const advice = NEEDS_ROOT.includes(err.code)
      ? 'Authentication is on, so give --user with a user who has the role root'
      : `The status is: ${statusLine((await members.view()).status)}`;
    throw new Error(`${err.message}. ${advice}`);
  } finally {
    await client.close();
  }
}

async function patiently<T>(call: () => Promise<T>): Promise<T> {
  for (const until = performance.now() + RETRY_MS; ; await sleep(500)) {
    try {
      return await call();
    } catch (err) {
      if (!PASSING.includes((err as KeelError).code) || performance.now() > until) throw err;
    }
  }
}

function memberNamed({ members }: ClusterConfig, name: string): ClusterMember | undefined {
  return members.find((member) => member.name === name);
}

function findStored(stored: readonly Member[], settings: ClusterMember): Member | undefined {
  return stored.find(({ peerUrls }) => isSameMember(settings, { peerURLs: peerUrls }));
}

function freeName(config: ClusterConfig, members: LocalMembers): string {
  for (let n = config.members.length + 1; ; n++) {
    const name = `infra${n}`;
    if (!members.has(name) && !memberNamed(config, name) && !existsSync(join(config.dataDir, name))) return name;
  }
}

/** Gives a new member the next two free ports, and a data directory that no other member has had. */
async function newEntry(config: ClusterConfig, running: ClusterConfig, name: string): Promise<MemberEntry> {
  const host = new URL(running.members[0]!.peerUrls[0]!).hostname;
  const used = [config, running].flatMap(claimsOf).map(({ address }) => Number(address.split(':').at(-1)));
  const claims = (first: number) => [first, first + 1].map((one) => ({ address: `${host}:${one}`, by: name }));
  let port = Math.max(...used) + 1;
  while ((await takenPorts(claims(port))).length > 0) port++;

  const usual = join(config.dataDir, name);
  let dataDir = usual;
  for (let n = 2; existsSync(dataDir); n++) dataDir = `${usual}-${n}`;
  return {
    ...entryOf(name, host, port),
    ...(dataDir !== usual && { dataDir: relative(dirname(config.file), dataDir) }),
  };
}
