import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

export interface Load {
  connections: number;
  /** Requests in flight on each. */
  streams: number;
}

/** Names for `--only`. Each is a group of rounds with one subject. */
export const GROUPS = [
  'kubernetes',
  'ordinary',
  'slow-disk',
  'light',
  'sustained',
  'tool',
  'large',
  'put',
  'range',
  'matrix',
  'watch',
  'perf',
  'failover',
  'idle',
  'full',
  'aged',
  'kube',
  'client',
  'values',
  'growth',
  'quotas',
  'start',
] as const;

export type Group = (typeof GROUPS)[number];

/** One of the stores that are compared. */
export interface Side {
  readonly label: string;
  readonly kind: 'keel' | 'etcd';
  /** Path of `dist/cli/keel.js` of another build. */
  readonly program?: string;
  readonly flags?: readonly string[];
}

export interface BenchOptions {
  /** Path of a real etcd to compare with. */
  etcd: string | undefined;
  hasNoEtcd: boolean;
  /** Other builds of Keel to compare with, and this one with other flags. */
  otherKeels: Side[];
  /** Path of a real kube-apiserver to compare with; it runs on that etcd. */
  kubeApiserver: string | undefined;
  /** System under test. `etcd` puts a second etcd in Keel's place, which shows how much of a difference is noise. */
  subject: 'keel' | 'etcd';
  /** The time for which a round loads each system in eight slices. */
  durationMs: number;
  sliceMs: number;
  loads: Load[];
  /** Clients and connections of the matrix. */
  matrix: Load[];
  /** Watcher counts of the fan-out, one round each. */
  watchers: number[];
  /** Keys of the group `full`. */
  keys: number;
  /** The groups `kubernetes` and `ordinary` run with about a tenth of their sizes. */
  isShort: boolean;
  /** Kills of each system's leader. */
  kills: number;
  groups: ReadonlySet<Group>;
  match: RegExp | undefined;
  repeat: number;
  generator: 'auto' | 'own';
  json: string | undefined;
  /** Only the rounds of the published table. */
  isTable: boolean;
  /** `--only` or `--match` is given. */
  isPart: boolean;
  writeDocs: boolean;
  dir: string | undefined;
  nodeArgs: string[];
}

export const USAGE = `npm run bench -- [options]
  --etcd PATH         a real etcd to run beside, with the same load in the same run (or KEEL_BENCH_ETCD)
  --older DIR         a built copy of an earlier Keel to run beside; may be given several times
  --other-flags=LIST  also runs this Keel with these flags, comma-separated
  --no-etcd           leaves etcd out of the table's rounds, to compare with another Keel in less time
  --kube-apiserver PATH
                      a real kube-apiserver to run beside ours in the group kube, on the etcd that is named
  --only LIST         groups of rounds, comma-separated: ${GROUPS.join(', ')}
  --match REGEXP      only rounds whose name matches, or that of one of their rows in the published table
  --duration SECONDS  of eight slices, default 4. etcd's benchmark tool gets requests in proportion
  --quick             one second each, 100,000 keys, and a tenth of the sizes in the groups kubernetes and ordinary
  --repeat N          measures everything on N sets of new clusters, and pools their slices; default 1
  --clients LIST      connections x requests in flight on each, default 50x20,500x1
  --matrix LIST       the same for the matrix, default 1x1,10x1,100x1,1000x1,1x100,50x20,1000x2
  --watchers LIST     of the fan-out, default 1,10,100,1000
  --keys N            of the group full, default 1000000; the group aged has a fifth of them
  --kills N           of the leader, default 6
  --generator WHICH   auto (h2load where it is on PATH and can do the round) or own
  --subject WHICH     keel, or etcd: etcd against etcd shows the noise
  --node-args LIST    arguments for our members' node, comma-separated
  --dir DIR           where the members keep their data, default: the system's temporary directory
  --json FILE         where the metrics go as JSON
  --table             only the rounds of the published table, beside the programs of npm run tools
  --write-docs        the same, and writes docs/internals/benchmarks.md and .json; needs Node 24.
                      It replaces the rounds that it has finished and keeps the others
  --page              measures nothing, and writes that page again from its .json`;

/** @throws Error with a line for the user */
export function parseOptions(args: string[], env: NodeJS.ProcessEnv): BenchOptions | 'help' | 'page' {
  const { values } = parseArgs({
    args,
    options: {
      etcd: { type: 'string' },
      older: { type: 'string', multiple: true, default: [] },
      'other-flags': { type: 'string' },
      'no-etcd': { type: 'boolean', default: false },
      'kube-apiserver': { type: 'string' },
      only: { type: 'string' },
      match: { type: 'string' },
      duration: { type: 'string' },
      quick: { type: 'boolean', default: false },
      clients: { type: 'string', default: '50x20,500x1' },
      matrix: { type: 'string', default: '1x1,10x1,100x1,1000x1,1x100,50x20,1000x2' },
      watchers: { type: 'string', default: '1,10,100,1000' },
      keys: { type: 'string' },
      kills: { type: 'string' },
      repeat: { type: 'string' },
      generator: { type: 'string', default: 'auto' },
      subject: { type: 'string', default: 'keel' },
      'node-args': { type: 'string' },
      dir: { type: 'string' },
      json: { type: 'string' },
      table: { type: 'boolean', default: false },
      page: { type: 'boolean', default: false },
      'write-docs': { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) return 'help';
  if (values.page) return 'page';
  const isTable = values.table || values['write-docs'];
  if (values['write-docs'] && values['no-etcd']) throw new Error('--write-docs needs etcd: leave --no-etcd out');
  const { subject, generator, quick } = values;
  if (values['write-docs'] && subject !== 'keel') throw new Error('--write-docs measures Keel: leave --subject out');
  const seconds = values.duration === undefined ? (quick ? 1 : 4) : positive('--duration', values.duration);
  if (subject !== 'keel' && subject !== 'etcd') throw new Error(`--subject ${subject}: keel or etcd is meant`);
  if (generator !== 'auto' && generator !== 'own') throw new Error(`--generator ${generator}: auto or own is meant`);
  return {
    etcd: values['no-etcd'] ? undefined : (values.etcd ?? env.KEEL_BENCH_ETCD),
    hasNoEtcd: values['no-etcd'],
    otherKeels: otherKeels(values.older, values['other-flags']),
    kubeApiserver: values['kube-apiserver'],
    subject,
    durationMs: seconds * 1000,
    sliceMs: (seconds * 1000) / 8,
    loads: values.clients.split(',').map((text) => parseLoad('--clients', text)),
    matrix: values.matrix.split(',').map((text) => parseLoad('--matrix', text)),
    watchers: values.watchers.split(',').map((text) => positive('--watchers', text)),
    keys: values.keys === undefined ? (quick ? 100_000 : 1_000_000) : positive('--keys', values.keys),
    isShort: quick && !values['write-docs'],
    kills: positive('--kills', values.kills ?? '6'),
    groups: parseGroups(values.only),
    match: values.match === undefined ? undefined : new RegExp(values.match),
    repeat: positive('--repeat', values.repeat ?? '1'),
    generator,
    json: values.json,
    isTable,
    isPart: values.only !== undefined || values.match !== undefined,
    writeDocs: values['write-docs'],
    dir: values.dir,
    nodeArgs: values['node-args']?.split(',') ?? [],
  };
}

function otherKeels(folders: readonly string[], flags: string | undefined): Side[] {
  const sides = folders.map(
    (folder, i): Side => ({
      label: i === 0 ? 'older keel' : `older keel (${i + 1})`,
      kind: 'keel',
      program: resolve(folder, 'dist/cli/keel.js'),
    }),
  );
  return flags === undefined ? sides : [...sides, { label: 'keel with flags', kind: 'keel', flags: flags.split(',') }];
}

/** @returns the stores to compare: the subject first, and etcd last */
export const sidesOf = ({ subject, otherKeels, etcd }: BenchOptions): Side[] => [
  { label: subject === 'keel' ? 'keel' : 'etcd (2)', kind: subject },
  ...otherKeels,
  ...(etcd ? [{ label: 'etcd', kind: 'etcd' } as const] : []),
];

/** Without a list: all. */
function parseGroups(only: string | undefined): ReadonlySet<Group> {
  if (only === undefined) return new Set(GROUPS);
  const known: readonly string[] = GROUPS;
  const names = only.split(',').map((name) => name.trim());
  for (const name of names) if (!known.includes(name)) throw new Error(`--only ${name}: one of ${GROUPS.join(', ')}`);
  return new Set(names as Group[]);
}

function parseLoad(name: string, text: string): Load {
  const match = /^(\d+)(?:x(\d+))?$/.exec(text.trim());
  if (!match) throw new Error(`${name} ${text}: CONNECTIONSxSTREAMS is meant, as in 50x20`);
  return { connections: positive(name, match[1]!), streams: positive(name, match[2] ?? '1') };
}

function positive(name: string, text: string): number {
  const n = Number(text);
  if (!(n > 0)) throw new Error(`${name} ${text}: a number above 0 is meant`);
  return n;
}
