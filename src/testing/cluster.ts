import { randomUUID } from 'node:crypto';
import { optionCheck } from '../base/util/objects/option-check.js';
import { KeelClient } from '../client/index.js';
import { checkFlags } from './flags.js';
import { Keeper } from './keeper.js';
import type { Flags, MemberInfo } from './keeper-api.js';

export interface TestMemberOptions {
  /** Further flags of `keel server`, without dashes: `{ 'quota-backend-bytes': 1_000_000 }`. */
  readonly flags?: Flags;
  /** Turns authentication on. The result's `client` is logged in as root, and its `auth` has that login. */
  readonly auth?: boolean | undefined;
}

export interface TestClusterOptions extends TestMemberOptions {
  /** Number of members, 1 to 9. Default 3. */
  readonly size?: number;
}

export interface TestCutOptions {
  /** Drops the traffic without an error, as a real partition does. By default the connections break at once. */
  readonly silent?: boolean | undefined;
  /** The first member cannot send, but it still receives. */
  readonly oneWay?: boolean | undefined;
}

export interface TestSlowOptions {
  /** The delay in whole milliseconds, from 1 to 60,000. A link has it in each direction. */
  readonly byMs: number;
  /** Delays each sync of the member's WAL instead of its links. */
  readonly disk?: boolean | undefined;
}

/** A member in a process of its own. */
export interface TestClusterMember extends MemberInfo {
  /** The id of its process. It is undefined while the member is down, and `restart()` changes it. */
  readonly pid: number | undefined;
  /** Kills the process as `kill -9` does, and resolves when it is gone. The data stays. */
  kill(): Promise<void>;
  /**
   * Starts the member on its data and its port, after a kill if it runs. Resolves when it serves; without a quorum or
   * behind a cut or very slow links, when it listens. `kill()` and `pause()` wait for a restart that has begun.
   */
  restart(): Promise<void>;
  /** Freezes the process with SIGSTOP: its connections stay open, and nothing responds. Windows cannot do this. */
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
  /** With the option `auth`, the login of root, for further clients: `new KeelClient({ endpoints, auth })`. */
  readonly auth: { readonly name: string; readonly password: string } | undefined;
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
  cut(member: TestClusterMember, from?: TestClusterMember, options?: TestCutOptions): Promise<void>;
  /** Cuts the network between one member and all others. */
  cut(member: TestClusterMember, options: TestCutOptions): Promise<void>;
  /** Delays a member's links to the other members, or its disk. */
  slow(member: TestClusterMember, options: TestSlowOptions): Promise<void>;
  /** Ends all cuts and delays, but no pause. Resolves when the running members serve again, if they are a quorum. */
  heal(): Promise<void>;
}

const aliases = { args: 'flags', config: 'flags' };
const checkMember = optionCheck<TestMemberOptions>('startTestMember', { flags: true, auth: true }, { aliases });
const checkCluster = optionCheck<TestClusterOptions>(
  'startTestCluster',
  { flags: true, auth: true, size: true },
  { aliases: { ...aliases, members: 'size', count: 'size', nodes: 'size' } },
);
const checkCut = optionCheck<TestCutOptions>('cut', { silent: true, oneWay: true });
const checkSlow = optionCheck<TestSlowOptions>('slow', { byMs: true, disk: true }, { aliases: { by: 'byMs' } });

const OWN_FLAGS = /^(name|data-dir|config-file|(listen|(initial-)?advertise)-(client|peer)-urls|initial-cluster)$/;

/** Starts a single member on free ports in a temporary directory. Resolves when it serves. */
export async function startTestMember(options: TestMemberOptions = {}): Promise<TestMember> {
  checkMember(options);
  const flags = checkFlags('startTestMember', options.flags, OWN_FLAGS);
  const { members, endpoints, client, auth, clientLink, stop } = await start(
    1,
    flags,
    loginOf('startTestMember', options),
  );
  return Object.assign(members[0]!, { endpoints, client, auth, clientLink, stop, [Symbol.asyncDispose]: stop });
}

/** Starts three members on free ports in a temporary directory. Resolves when all serve. */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkCluster(options);
  const { size = 3, flags } = options;
  if (!Number.isInteger(size) || size < 1 || size > 9) {
    throw new TypeError(`startTestCluster: size must be a whole number from 1 to 9, not ${JSON.stringify(size)}`);
  }
  return start(size, checkFlags('startTestCluster', flags, OWN_FLAGS), loginOf('startTestCluster', options));
}

function loginOf(caller: string, { auth = false }: TestMemberOptions): TestStore['auth'] {
  if (typeof auth !== 'boolean') {
    throw new TypeError(`${caller}: auth must be true or false; the result's auth has the name and password of root`);
  }
  return auth ? { name: 'root', password: randomUUID() } : undefined;
}

/** Resolves when all members demand a login. */
async function enableAuth(endpoints: readonly string[], auth: NonNullable<TestStore['auth']>): Promise<void> {
  const setup = new KeelClient({ endpoints: [...endpoints] });
  const roots = endpoints.map((endpoint) => new KeelClient({ endpoints: endpoint, auth }));
  try {
    await setup.auth.userAdd(auth.name, auth.password);
    await setup.auth.roleAdd('root');
    await setup.auth.userGrantRole(auth.name, 'root');
    await setup.auth.enable();
    // A member that has served a linearizable read has applied all of this.
    await Promise.all(roots.map((root) => root.get('any')));
  } finally {
    await Promise.all([setup, ...roots].map((client) => client.close()));
  }
}

async function start(size: number, flags: Flags, auth: TestStore['auth']): Promise<TestCluster> {
  const keeper = new Keeper();
  const startMembers = async () => {
    // The usual cost of a password would slow down each login and each new user of a test.
    const infos = await keeper.call('startCluster', size, auth ? { 'bcrypt-cost': 4, ...flags } : flags);
    if (auth)
      await enableAuth(
        infos.map(({ endpoint }) => endpoint),
        auth,
      );
    return infos;
  };
  const infos = await startMembers().catch(async (err) => {
    await keeper.stop();
    throw err;
  });
  const members = infos.map((info) => memberOf(keeper, info));
  const endpoints = infos.map(({ endpoint }) => endpoint);
  const client = new KeelClient({ endpoints: [...endpoints], auth });
  const stop = () => client.close().finally(() => keeper.stop());
  return {
    members,
    endpoints,
    client,
    auth,
    async leader() {
      const name = await keeper.call('leader');
      return members.find((member) => member.name === name)!;
    },
    async cut(member, second?: TestClusterMember | TestCutOptions, third: TestCutOptions = {}) {
      const [from, options] = isCutOptions(second) ? [undefined, second] : [second, third];
      if (member === from || !members.includes(member) || (from !== undefined && !members.includes(from))) {
        throw new TypeError('cut takes one or two different members of this cluster: cut(await cluster.leader())');
      }
      checkCut(options);
      const { oneWay = false, silent = false } = options;
      await keeper.call('cut', member.name, from?.name ?? null, { oneWay, silent });
    },
    async slow(member, options) {
      if (!members.includes(member) || typeof options !== 'object') {
        throw new TypeError(
          'slow takes a member of this cluster and a delay: slow(await cluster.leader(), { byMs: 100 })',
        );
      }
      checkSlow(options);
      await keeper.call('slow', member.name, { byMs: options.byMs, disk: options.disk ?? false });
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

/** A member, and the promise of one that lacks its `await`, are no options. */
function isCutOptions(given: unknown): given is TestCutOptions {
  return typeof given === 'object' && given !== null && !('endpoint' in given) && !('then' in given);
}

function memberOf(keeper: Keeper, info: MemberInfo): TestClusterMember {
  const { name } = info;
  return {
    ...info,
    get pid() {
      return keeper.pids.get(name);
    },
    kill: () => keeper.call('kill', name),
    restart: () => keeper.call('restart', name),
    pause: () => keeper.call('pause', name),
    resume: () => keeper.call('resume', name),
    log: () => keeper.call('log', name),
  };
}
