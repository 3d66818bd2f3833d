import { parseDurationMs } from '../../../base/go/duration.js';
import { didYouMean } from '../../../base/util/text/did-you-mean.js';
import { UsageError } from '../flags/flag-set.js';

/** Simulated nodes of the API beside the cluster, so that a first deployment runs. */
export const KUBE_NODES = 3;
export const DEFAULT_FILE = 'cluster.config.json';
const MEMBERS_MAX = 9;

export const USAGE = `Usage:

  keel cluster up              start the members of cluster.config.json, which it writes if there is none
  keel cluster status          show the leader, each member's lag, and the faults that are on
  keel cluster logs [NAME]     show the output of a detached cluster, or of one of its members
  keel cluster stop [NAME]     stop the cluster, or one member
  keel cluster restart NAME    stop one member if it is running, and start it with the flags that the file has now
  keel cluster add [NAME]      add a member to the running cluster and to its file
  keel cluster remove NAME     remove a member from both, and keep its data
  keel cluster reset           delete the data of a stopped cluster

Faults, in which a member is its name, "leader" or "follower":

  keel cluster kill A          kill -9 a member
  keel cluster pause A         freeze its process
  keel cluster resume [A]      let it go on; without A, resume all paused members
  keel cluster cut A [B]       silently drop its traffic with all other members, or with B
  keel cluster slow A          delay its links to the other members, or its disk
  keel cluster heal            end all pauses, cuts and delays

Flags:

  --config FILE    default: cluster.config.json in the working directory
  --detach         with up: return when the cluster serves, and leave it running; also -d
  --members N      with up: the number of members in a new file, from 1 to ${MEMBERS_MAX}; default 3
  --tls            with up: TLS and client certificates on all ports; the cluster keeps them from then on
  --kube           with up: a Kubernetes API on the cluster too, with ${KUBE_NODES} simulated nodes
  --kube-FLAG=...  a flag of that API, e.g. --kube-secure-port=0; see "keel kube --help"
  --json           with status: print JSON
  --follow         with logs: go on until the cluster stops; also -f
  --one-way        with cut: A cannot send, but still receives
  --by DURATION    with slow: the delay, e.g. 100ms; a link has it in each direction
  --disk           with slow: delay each sync of the member's WAL instead of its links
  --user USER      with add and remove: NAME:PASSWORD, or NAME to be asked for the password
  --yes            with reset: do not ask; also -y
`;

/** Each command's least and greatest number of members, and its flags beside --config. */
const COMMANDS = {
  up: { min: 0, max: 0, flags: ['detach', 'members', 'tls', 'kube'] },
  status: { min: 0, max: 0, flags: ['json'] },
  logs: { min: 0, max: 1, flags: ['follow'] },
  stop: { min: 0, max: 1, flags: [] },
  restart: { min: 1, max: 1, flags: [] },
  add: { min: 0, max: 1, flags: ['user'] },
  remove: { min: 1, max: 1, flags: ['user'] },
  reset: { min: 0, max: 0, flags: ['yes'] },
  kill: { min: 1, max: 1, flags: [] },
  pause: { min: 1, max: 1, flags: [] },
  resume: { min: 0, max: 1, flags: [] },
  cut: { min: 1, max: 2, flags: ['one-way'] },
  slow: { min: 1, max: 1, flags: ['by', 'disk'] },
  heal: { min: 0, max: 0, flags: [] },
} as const;

type Command = keyof typeof COMMANDS;
type Flag = 'config' | (typeof COMMANDS)[Command]['flags'][number];

const FLAGS = new Set<Flag>(['config', ...Object.values(COMMANDS).flatMap(({ flags }) => flags)]);
const WITH_VALUE: readonly Flag[] = ['config', 'members', 'by', 'user'];
const SHORT: Readonly<Record<string, string>> = { '-d': '--detach', '-f': '--follow', '-y': '--yes' };

export interface CommandLine {
  readonly command: Command;
  readonly names: readonly string[];
  readonly file: string;
  readonly flags: ReadonlyMap<Flag, string>;
  /** The flags for `keel kube`, under its own names. */
  readonly kubeFlags: readonly string[];
}

/** @throws UsageError */
export function parseCommandLine(args: readonly string[]): CommandLine {
  const words: string[] = [];
  const kubeFlags: string[] = [];
  const flags = new Map<Flag, string>();
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    if (!arg.startsWith('-')) {
      words.push(arg);
    } else if (arg.startsWith('--kube-')) {
      flags.set('kube', '');
      kubeFlags.push(arg.replace('--kube-', '--'));
    } else {
      const [, name = '', given] = /^([^=]*)(?:=(.*))?$/s.exec(SHORT[arg] ?? arg)!;
      const flag = [...FLAGS].find((one) => `--${one}` === name);
      if (flag === undefined)
        throw new UsageError(
          `unknown flag: ${arg}${didYouMean(
            name,
            [...FLAGS].map((one) => `--${one}`),
          )}`,
        );
      const takesValue = WITH_VALUE.includes(flag);
      const value = takesValue ? (given ?? args[++i]) : given;
      if (takesValue !== Boolean(value)) throw new UsageError(`${name} ${takesValue ? 'needs a' : 'takes no'} value`);
      flags.set(flag, value ?? '');
    }
  }
  const [word, ...names] = words;
  const all = Object.keys(COMMANDS) as Command[];
  const command = all.find((one) => one === word);
  if (word === undefined) throw new UsageError(`a command is missing; there are ${all.join(', ')}`);
  if (command === undefined) throw new UsageError(`unknown command "${word}"${didYouMean(word, all)}`);
  const { min, max } = COMMANDS[command];
  if (names.length < min || names.includes(''))
    throw new UsageError(`keel cluster ${command}: the member's name is missing`);
  if (names.length > max) throw new UsageError(`keel cluster ${command}: too many arguments`);
  for (const flag of flags.keys()) {
    const owners = all.filter((one) => ['config', ...COMMANDS[one].flags].includes(flag));
    if (!owners.includes(command))
      throw new UsageError(`--${flag} goes with ${owners.map((one) => `"keel cluster ${one}"`).join(' and ')}`);
  }
  return { command, names, file: flags.get('config') ?? DEFAULT_FILE, flags, kubeFlags };
}

/** @throws UsageError */
export function delayMsOf({ flags }: CommandLine): number {
  const delayMs = parseDurationMs(flags.get('by') ?? '');
  if (typeof delayMs === 'string')
    throw new UsageError('keel cluster slow needs a delay with its unit, such as --by 100ms');
  return delayMs;
}

/** @throws UsageError */
export function newSizeOf({ flags }: CommandLine): number {
  const size = Number(flags.get('members') ?? 3);
  if (Number.isInteger(size) && size >= 1 && size <= MEMBERS_MAX) return size;
  throw new UsageError(`--members must be a whole number from 1 to ${MEMBERS_MAX}`);
}
