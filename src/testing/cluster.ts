import { optionCheck } from '../base/util/objects/option-check.js';
import { KeelClient } from '../client/index.js';
import { checkFlags } from './flags.js';
import { Keeper } from './keeper.js';
import type { Flags, MemberInfo } from './keeper-api.js';

export interface TestMemberOptions {
  /** Further flags of `keel server`, without dashes: `{ 'quota-backend-bytes': 1_000_000 }`. */
  readonly flags?: Flags;
}

export interface TestClusterOptions extends TestMemberOptions {
  /** Number of members, 1 to 9. Default 3. */
  readonly size?: number;
}

/** A member in a process of its own. */
export interface TestClusterMember extends MemberInfo {
  /** The id of its process. It is undefined after `kill()`, and `restart()` changes it. */
  readonly pid: number | undefined;
  /** Kills the process as `kill -9` does, and resolves when it is gone. The data stays. */
  kill(): Promise<void>;
  /**
   * Starts the member on its data and its port, after a kill if it runs. Resolves when it serves; without a quorum or
   * behind a cut, when it listens.
   */
  restart(): Promise<void>;
  /** Freezes the process with SIGSTOP: its connections stay open, and nothing answers. Windows cannot do this. */
  pause(): Promise<void>;
  /** Lets a paused member go on. Resolves when the running members serve again, if they are a quorum. */
  resume(): Promise<void>;
  /** Returns the last 10,000 lines of its log, through restarts. They are warnings and errors unless `log-level` is set. */
  log(): Promise<string>;
}

/** A network link to all members that a test can cut. Clients of other endpoints do not notice. */
export interface TestClientLink {
  /** Client URLs of all members through this link, for the code under test. */
  readonly endpoints: string[];
  /** Breaks the link's connections, and every new one until its `heal()`. */
  cut(): Promise<void>;
  /** Lets clients connect again. */
  heal(): Promise<void>;
}

export interface TestStore {
  /** Client URLs of all members. */
  readonly endpoints: string[];
  /** A client of all members; stop() closes it. */
  readonly client: KeelClient;
  /** Opens a network link for clients that the test wants to cut off. */
  clientLink(): Promise<TestClientLink>;
  /** Ends all processes and removes their folder. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface TestMember extends TestStore, TestClusterMember {}

export interface TestCluster extends TestStore {
  /** Named m1, m2, ... */
  readonly members: readonly TestClusterMember[];
  /** Waits up to a minute for a leader that a quorum follows. */
  leader(): Promise<TestClusterMember>;
  /** Cuts the network between two members, or between one and all others. Clients still reach every member. */
  cut(member: TestClusterMember, from?: TestClusterMember): Promise<void>;
  /** Ends all cuts between members. Resolves when the running members serve again, if they are a quorum. */
  heal(): Promise<void>;
}

const aliases = { args: 'flags', config: 'flags' };
const checkMember = optionCheck<TestMemberOptions>('startTestMember', { flags: true }, { aliases });
const checkCluster = optionCheck<TestClusterOptions>(
  'startTestCluster',
  { flags: true, size: true },
  { aliases: { ...aliases, members: 'size', count: 'size', nodes: 'size' } },
);

const OWN_FLAGS = /^(name|data-dir|config-file|(listen|(initial-)?advertise)-(client|peer)-urls|initial-cluster)$/;

/** Starts a single member on free ports in a temporary folder. Resolves when it serves. */
export async function startTestMember(options: TestMemberOptions = {}): Promise<TestMember> {
  checkMember(options);
  const flags = checkFlags('startTestMember', options.flags, OWN_FLAGS);
  const { members, endpoints, client, clientLink, stop } = await start(1, flags);
  return Object.assign(members[0]!, { endpoints, client, clientLink, stop, [Symbol.asyncDispose]: stop });
}

/** Starts three members on free ports in a temporary folder. Resolves when all serve. */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkCluster(options);
  const { size = 3, flags } = options;
  if (!Number.isInteger(size) || size < 1 || size > 9) {
    throw new TypeError(`startTestCluster: size must be a whole number from 1 to 9, not ${JSON.stringify(size)}`);
  }
  return start(size, checkFlags('startTestCluster', flags, OWN_FLAGS));
}

async function start(size: number, flags: Flags): Promise<TestCluster> {
  const keeper = new Keeper();
  const infos = await keeper.call('startCluster', size, flags).catch(async (err) => {
    await keeper.stop();
    throw err;
  });
  const members = await Promise.all(infos.map((info) => memberOf(keeper, info)));
  const endpoints = infos.map(({ endpoint }) => endpoint);
  const client = new KeelClient({ endpoints: [...endpoints] });
  const stop = () => client.close().finally(() => keeper.stop());
  return {
    members,
    endpoints,
    client,
    async leader() {
      const name = await keeper.call('leader');
      return members.find((member) => member.name === name)!;
    },
    async cut(member, from) {
      const others = from === undefined ? members.filter((other) => other !== member) : [from];
      if (member === from || ![member, ...others].every((given) => members.includes(given))) {
        throw new TypeError('cut takes one or two different members of this cluster: cut(await cluster.leader())');
      }
      await Promise.all(others.map((other) => keeper.call('cut', member.name, other.name)));
    },
    heal: () => keeper.call('heal'),
    async clientLink() {
      const { link, endpoints } = await keeper.call('openLink');
      return {
        endpoints,
        cut: () => keeper.call('setLink', link, true),
        heal: () => keeper.call('setLink', link, false),
      };
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

async function memberOf(keeper: Keeper, info: MemberInfo): Promise<TestClusterMember> {
  const { name } = info;
  const changeProcess = async (method: 'kill' | 'restart'): Promise<void> => {
    member.pid = undefined;
    await keeper.call(method, name);
    member.pid = await keeper.call('pid', name);
  };
  const member = {
    ...info,
    pid: await keeper.call('pid', name),
    kill: () => changeProcess('kill'),
    restart: () => changeProcess('restart'),
    pause: () => keeper.call('pause', name),
    resume: () => keeper.call('resume', name),
    log: () => keeper.call('log', name),
  };
  return member;
}
