import { parseDurationMs } from '../../../base/go/duration.js';
import { didYouMean } from '../../../base/util/text/did-you-mean.js';
import type { FlagSpec } from '../../common/flags.js';
import { FlagError, takesNext } from '../../common/flags.js';
import { LOCAL_CLUSTER_FILE } from '../../common/globals.js';
import { boolFlag, flagsHelp, formatFlag, parseFlags, textFlag, wantsJson } from '../../common/keel-flags.js';

/** Simulated nodes of the API beside the cluster, so that a first deployment runs. */
export const KUBE_NODES = 3;
export const DEFAULT_FILE = LOCAL_CLUSTER_FILE;
const MEMBERS_MAX = 9;

/** Each command's arguments, of which those in brackets are optional, and what it does. */
const OPERATIONS = {
  up: ['', 'start the members of cluster.config.json, which it writes if there is none'],
  status: ['', "show the leader, each member's lag, and the active faults"],
  logs: ['[NAME]', 'show the full log of the cluster, or of one of its members'],
  stop: ['[NAME]', 'stop the cluster, or one member'],
  restart: ['NAME', 'stop one member if it is running, and start it with the flags that the file has now'],
  add: ['[NAME]', 'add a member to the cluster and to its file'],
  remove: ['NAME', 'remove a member from both, and keep its data'],
  reset: ['', 'delete the data of a stopped cluster'],
} as const;
const FAULTS = {
  kill: ['A', 'kill -9 a member'],
  pause: ['A', 'freeze its process'],
  resume: ['[A]', 'resume a paused member; without A, resume all paused members'],
  cut: ['A [B]', 'silently drop its traffic with all other members, or with B'],
  slow: ['A', 'delay its links to the other members, or its disk'],
  heal: ['', 'end all pauses, cuts and delays'],
} as const;
const COMMANDS = { ...OPERATIONS, ...FAULTS };
type Command = keyof typeof COMMANDS;
const NAMES = Object.keys(COMMANDS) as Command[];

function only(owners: readonly Command[], spec: FlagSpec): FlagSpec & { readonly owners: readonly Command[] } {
  return { ...spec, owners, usage: `with ${owners.join(' and ')}: ${spec.usage}` };
}

const FLAGS = [
  { ...textFlag('config', 'FILE', 'default: cluster.config.json in the working directory'), owners: NAMES },
  only(['up'], boolFlag('detach', 'return when the cluster serves, and leave it running', 'd')),
  only(['up'], textFlag('members', 'N', `the number of members in a new file, from 1 to ${MEMBERS_MAX}; default 3`)),
  only(['up'], boolFlag('tls', 'TLS and client certificates on all ports; the cluster keeps them from then on')),
  only(['up'], boolFlag('kube', `a Kubernetes API on the cluster too, with ${KUBE_NODES} simulated nodes`)),
  only(['status'], formatFlag('print simple or json')),
  only(['logs'], boolFlag('follow', 'follow the output until the cluster stops', 'f')),
  only(['cut'], boolFlag('one-way', 'A cannot send, but still receives')),
  only(['slow'], textFlag('by', 'DURATION', 'the delay, e.g. 100ms; a link has it in each direction')),
  only(['slow'], boolFlag('disk', "delay each sync of the member's WAL, not its links")),
  only(['add', 'remove'], textFlag('user', 'USER', 'NAME:PASSWORD, or NAME to be asked for the password')),
  only(['reset'], boolFlag('yes', 'do not ask', 'y')),
];

/** For completion. The group has all flags, because they may stand before the command. */
export const CLUSTER = {
  flags: FLAGS,
  commands: NAMES.map((name) => {
    return { name, use: name, short: COMMANDS[name][1], flags: FLAGS.filter(({ owners }) => owners.includes(name)) };
  }),
};

function commandsHelp(commands: Readonly<Record<string, readonly [string, string]>>): string {
  return Object.entries(commands)
    .map(([name, [args, text]]) => `  keel cluster ${`${name} ${args}`.padEnd(15)} ${text}`)
    .join('\n');
}

export const USAGE = `Usage:

${commandsHelp(OPERATIONS)}

Faults, in which a member is its name, "leader" or "follower":

${commandsHelp(FAULTS)}

Flags:

${flagsHelp(FLAGS)}

With up, --kube-FLAG=... is a flag of the Kubernetes API, such as --kube-secure-port=0; see "keel kube --help".
`;

export interface CommandLine {
  readonly command: Command;
  readonly names: readonly string[];
  readonly file: string;
  /** The flags that were given. A boolean is here only if it is true, and `json` stands for both of its spellings. */
  readonly flags: ReadonlyMap<string, string>;
  /** The flags for `keel kube`, under its own names. */
  readonly kubeFlags: readonly string[];
}

/** @throws FlagError */
export function parseCommandLine(args: readonly string[]): CommandLine {
  const { own, kubeFlags } = splitKubeFlags(args);
  const { flags: parsed, words } = parseFlags(FLAGS, own);
  const [word, ...names] = words;
  const command = NAMES.find((name) => name === word);
  if (word === undefined) throw new FlagError(`a command is missing; there are ${NAMES.join(', ')}`);
  if (command === undefined) throw new FlagError(`unknown command "${word}"`, didYouMean(word, NAMES));
  const expected = COMMANDS[command][0].match(/\S+/g) ?? [];
  if (names.length < expected.filter((arg) => !arg.startsWith('[')).length || names.includes(''))
    throw new FlagError(`keel cluster ${command}: the member's name is missing`);
  if (names.length > expected.length) throw new FlagError(`keel cluster ${command}: too many arguments`);
  const flags = new Map<string, string>();
  for (const { name, type, owners } of FLAGS.filter((spec) => parsed.changed(spec.name))) {
    const typed = name === 'write-out' ? '--json or --write-out' : `--${name}`;
    if (!owners.includes(command))
      throw new FlagError(`${typed} goes with ${owners.map((owner) => `"keel cluster ${owner}"`).join(' and ')}`);
    if (parsed.string(name) === '') throw new FlagError(`flag needs an argument: --${name}`);
    if (type !== 'bool') flags.set(name, parsed.string(name));
    else if (parsed.bool(name)) flags.set(name, '');
  }
  if (wantsJson(parsed)) flags.set('json', '');
  return { command, names, file: flags.get('config') ?? DEFAULT_FILE, flags, kubeFlags };
}

/** Puts --kube in the place of each --kube-FLAG. */
function splitKubeFlags(args: readonly string[]): { own: string[]; kubeFlags: string[] } {
  const own: string[] = [];
  const kubeFlags: string[] = [];
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    if (arg.startsWith('--kube-')) {
      own.push('--kube');
      kubeFlags.push(arg.replace('--kube-', '--'));
    } else if (FLAGS.some(({ name, type }) => type === 'bool' && arg === `--${name}=`)) {
      // These commands have always taken `--tls=` for `--tls`.
      own.push(arg.slice(0, -1));
    } else {
      own.push(arg);
      if (arg.startsWith('-') && takesNext(FLAGS, arg) && i + 1 < args.length) own.push(args[++i]!);
    }
  }
  return { own, kubeFlags };
}

/** @throws FlagError */
export function delayMsOf({ flags }: CommandLine): number {
  const delayMs = parseDurationMs(flags.get('by') ?? '');
  if (typeof delayMs === 'string')
    throw new FlagError('keel cluster slow needs a delay with its unit, such as --by 100ms');
  return delayMs;
}

/** @throws FlagError */
export function newSizeOf({ flags }: CommandLine): number {
  const size = Number(flags.get('members') ?? 3);
  if (Number.isInteger(size) && size >= 1 && size <= MEMBERS_MAX) return size;
  throw new FlagError(`--members must be a whole number from 1 to ${MEMBERS_MAX}`);
}
