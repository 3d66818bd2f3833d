import { execFileSync } from 'node:child_process';
import { accessSync, constants, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { createSecureContext } from 'node:tls';
import type { BenchOptions, KubernetesLoad, Load, RequestLoad, SizeRange, Target } from '../../tools/bench/options.js';
import { addressOf, VALUE_BYTES_MAX } from '../../tools/bench/options.js';
import { readBaseline } from '../../tools/bench/results/baseline.js';
import type { Result } from '../../tools/bench/results/result.js';
import type { FlagSpec } from '../common/flags.js';
import {
  boolFlag,
  flagsHelp,
  formatFlag,
  parseFlags,
  repeatedFlag,
  textFlag,
  wantsJson,
} from '../common/keel-flags.js';
import { checkFaults, millisecondsOf, parseFault } from './bench-faults.js';

const COMMON_FLAGS = [
  {
    ...textFlag(
      'work',
      'WORK',
      'puts, reads, mixed, kubernetes for the traffic of its API servers, or ordinary. Default puts',
    ),
    choices: ['puts', 'reads', 'mixed', 'kubernetes', 'ordinary'],
  },
  textFlag('rate', 'N', 'measured requests per second, at random moments. Default: as many as the members can handle'),
  textFlag('p99', 'TIME', 'with --rate, exit with 1 unless all requests succeed at that rate, with at most this p99'),
  textFlag('clients', 'N', 'requests in flight. Default 1000, or 200 for kubernetes; fewer for large or few objects'),
  textFlag('members', 'N', 'the number of members. Default 3'),
  boolFlag('tls', 'clients and peers of the members use TLS, with certificates on both sides'),
  textFlag('etcd', 'PATH', 'run members of this etcd beside them, and compare the two with confidence intervals'),
  textFlag('dir', 'DIR', "directory for the members' data, on the disk to measure. Default: the temp directory"),
  formatFlag('print the results as simple or json'),
  textFlag('report', 'FILE.html', 'also write them as a page with charts'),
  textFlag('baseline', 'FILE.json', 'show the --json of an earlier run beside them'),
];
const TARGET_FLAGS = [
  textFlag('endpoints', 'URL,...', 'the client URLs of its members'),
  textFlag('user', 'NAME:PASSWORD', 'log in as this user'),
  textFlag('cacert', 'FILE', "the CA of the members' certificates"),
  textFlag('cert', 'FILE', 'the client certificate'),
  textFlag('key', 'FILE', 'the key of that certificate'),
  boolFlag('compact', 'compact that cluster too. This discards the history of ALL its keys'),
];
const REQUEST_FLAGS = [
  textFlag('value-size', 'SIZE', 'of each value: 256, 4KiB, 1MiB. Default 256'),
  textFlag('duration', 'TIME', 'of the measurement: 30s, 2m. Default 8s, after a warm-up'),
  textFlag('read-percent', 'N', 'the share of reads in --work mixed. Default 90'),
  textFlag(
    'keys',
    'N',
    'overwritten in turn, and read at random. Default 10000; fewer if they are slow to write for reads',
  ),
  textFlag('connections', 'N', 'shared by the clients. Default: one for 20 clients, equally many for each endpoint'),
  boolFlag('sweep', 'find the highest rate within --p99 (default 100ms), in steps of --duration (default 4.5s)'),
  repeatedFlag('fault', 'FAULT', 'KIND:WHO@TIME[+LENGTH], such as kill:leader@3s or pause:follower@2s+4s'),
];
const KUBERNETES_FLAGS = [
  textFlag('nodes', 'N', 'nodes, each of which renews a lease. Default 5000'),
  textFlag('pods', 'N', 'pods. Default 20000'),
  textFlag('pod-size', 'SIZE', 'of each pod, or a range such as 1KB-20KB from which each size is drawn. Default 6000'),
  textFlag('writes', 'N', 'measured writes, after the node leases and the pods have been created. Default 40000'),
  textFlag('warm', 'N', 'writes at full speed before the measured ones, so that Node has compiled its code. Default 0'),
];
export const BENCH_FLAGS = [...COMMON_FLAGS, ...TARGET_FLAGS, ...REQUEST_FLAGS, ...KUBERNETES_FLAGS];

export const USAGE = `Usage:

  keel bench [flags]    measure the throughput and latency of reads and writes

Without --endpoints it starts three members on this machine, and removes them afterwards.

${flagsHelp(COMMON_FLAGS)}

With --endpoints it measures a running Keel or etcd instead, below a prefix that is removed afterwards.

${flagsHelp(TARGET_FLAGS)}

--work puts sends plain puts, --work reads sends linearizable reads of single keys and checks each answer, and --work mixed
sends both. A fault's KIND is kill, pause, cut, slow[=100ms] or slow-disk[=100ms], and WHO is leader or follower.

${flagsHelp(REQUEST_FLAGS)}

--work kubernetes sends guarded writes of node leases, pods and events to all members, beside watches, a list and a
compaction. It fails unless every watcher gets every event once and in order, with the right previous value.

${flagsHelp(KUBERNETES_FLAGS)}

--work ordinary is that traffic as most clusters have it, and takes about a minute. Its defaults are --tls --nodes 100
--pods 2000 --pod-size 1KB-20KB --rate 40 --writes 1600 --warm 20000 --clients 50.

On Linux, both also show what the members together spend on a write: CPU time, bytes written to disk, and syncs.
`;

const UNITS: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  kb: 1e3,
  mb: 1e6,
  k: 1024,
  kib: 1024,
  m: 2 ** 20,
  mib: 2 ** 20,
};
const VERSION_MS = 30_000;
const CLIENTS_MAX = 100_000;
const CONNECTIONS_MAX = 10_000;
const KEYS_MAX = 10_000_000;
const MEMBERS_MAX = 9;
/** Bytes that the default number of clients keeps in flight at most. */
const IN_FLIGHT_BYTES = 16 << 20;
/** The default number of keys for reads takes at most these bytes, and these seconds to write to a running cluster at its rate. */
const READ_KEYS = { bytes: 64 << 20, seconds: 2 };
/** Smallest pod. A value has to hold the serial number of its write. */
const POD_BYTES_MIN = 16;
/** Most nodes, pods or writes. The checks keep a record of every write in memory. */
const COUNT_MAX = 2_000_000;
const ORDINARY = { nodes: '100', pods: '2000', 'pod-size': '1KB-20KB', rate: '40', writes: '1600', warm: '20000' };
const ORDINARY_CLIENTS = 50;
const KUBERNETES_CLIENTS = 200;

/** The text of each flag that was given. A boolean that is false counts as not given. */
type Given = Readonly<Partial<Record<string, string>>>;

export interface CommandOptions extends BenchOptions {
  readonly isJson: boolean;
  readonly report: string | undefined;
  readonly baseline: Result | null;
}

/** @throws Error with a line for the user */
export function parseOptions(args: readonly string[]): CommandOptions {
  const { flags } = parseFlags(BENCH_FLAGS, args, 0);
  const names = namesOf(BENCH_FLAGS).filter((name) => flags.changed(name) && flags.bool(name) !== false);
  const given: Given = Object.fromEntries(names.map((name) => [name, String(flags.string(name))]));
  const { work = 'puts', endpoints } = given;
  const load = loadOf(work, given, flags.strings('fault'));
  if (endpoints === undefined) refuse(given, namesOf(TARGET_FLAGS), 'without --endpoints');
  else refuse(given, ['dir', 'tls'], 'with --endpoints');
  if (endpoints !== undefined && given.etcd === undefined) refuse(given, ['members'], 'with --endpoints');
  const target = endpoints === undefined ? null : { endpoints: endpoints.split(','), ...accessOf(given) };
  for (const endpoint of target?.endpoints ?? []) addressOf(endpoint, target!);
  const { etcd, report, dir = tmpdir() } = given;
  if (target === null || etcd !== undefined) checkFolder(dir, `--dir ${dir}`);
  if (etcd !== undefined) checkEtcd(etcd);
  if (report !== undefined) checkReport(report);
  const members = countOf('members', given.members ?? 3, MEMBERS_MAX);
  const options = { load, etcd, dir, members, hasTls: flags.bool('tls') || work === 'ordinary', target };
  checkFaults(options);
  const baseline = given.baseline === undefined ? null : readBaseline(given.baseline, load.work);
  return { ...options, report, baseline, isJson: wantsJson(flags) };
}

function loadOf(work: string, given: Given, faults: readonly string[]): Load {
  if (work === 'puts' || work === 'reads' || work === 'mixed') return requestLoad(work, given, faults);
  if (work === 'kubernetes') return kubernetesLoad(given, KUBERNETES_CLIENTS);
  if (work === 'ordinary') return kubernetesLoad({ ...ORDINARY, ...given }, ORDINARY_CLIENTS);
  throw new Error(`--work ${work}: write puts, reads, mixed, kubernetes or ordinary`);
}

function requestLoad(work: RequestLoad['work'], given: Given, faults: readonly string[]): RequestLoad {
  refuse(given, namesOf(KUBERNETES_FLAGS), 'without --work kubernetes');
  if (given.sweep) refuse(given, ['rate', 'fault'], 'with --sweep');
  else if (given.rate === undefined) refuse(given, ['p99'], 'without --rate or --sweep');
  if (work !== 'mixed') refuse(given, ['read-percent'], 'without --work mixed');
  if (work === 'reads') refuse(given, ['compact'], 'with --work reads');
  const { 'value-size': size = '256', duration = given.sweep ? '4.5s' : '8s' } = given;
  const valueBytes = bytesOf(size);
  if (!(valueBytes <= VALUE_BYTES_MAX)) throw new Error(`--value-size ${size}: write 256, 4KiB or so, up to 10MiB`);
  const clientsDefault = Math.min(1000, Math.ceil(IN_FLIGHT_BYTES / valueBytes));
  const clients = countOf('clients', given.clients ?? clientsDefault, CLIENTS_MAX);
  const durationMs = millisecondsOf(duration);
  if (!(durationMs > 0)) throw new Error(`--duration ${duration}: write 30s, 2m or so`);
  return {
    work,
    ...(work === 'mixed' && { readPercent: countOf('read-percent', given['read-percent'] ?? 90, 99) }),
    valueBytes,
    clients,
    durationMs,
    connections: connectionsOf(given),
    keys: countOf('keys', given.keys ?? usualKeys(work, given, valueBytes), KEYS_MAX),
    rate: rateOf(given),
    p99LimitMs: limitOf(given.sweep ? { p99: '100ms', ...given } : given),
    faults: faults.map(parseFault),
    compacts: mayCompact(given),
  };
}

function usualKeys(work: RequestLoad['work'], given: Given, valueBytes: number): number {
  const paced = given.endpoints === undefined ? Infinity : READ_KEYS.seconds * rateOf(given);
  return Math.min(10_000, ...(work === 'puts' ? [] : [paced, Math.ceil(READ_KEYS.bytes / valueBytes)]));
}

function limitOf({ p99 }: Given): number | null {
  if (p99 === undefined) return null;
  const limitMs = millisecondsOf(p99, 'ms');
  if (!(limitMs > 0)) throw new Error(`--p99 ${p99}: write 20ms, 1s or so`);
  return limitMs;
}

const rateOf = ({ rate }: Given): number => (rate === undefined ? Infinity : countOf('rate', rate, COUNT_MAX));

const mayCompact = ({ endpoints, compact }: Given): boolean => endpoints === undefined || compact !== undefined;

function connectionsOf({ connections, endpoints = '' }: Given): number | null {
  if (connections === undefined) return null;
  const count = countOf('connections', connections, CONNECTIONS_MAX);
  if (count < endpoints.split(',').length)
    throw new Error(`--connections ${count}: use at least one for each endpoint`);
  return count;
}

function kubernetesLoad(given: Given, usualClients: number): KubernetesLoad {
  refuse(given, namesOf(REQUEST_FLAGS), `with --work ${given.work}`);
  if (given.rate === undefined) refuse(given, ['p99'], 'without --rate');
  const nodes = countOf('nodes', given.nodes ?? 5000, COUNT_MAX);
  const pods = countOf('pods', given.pods ?? 20_000, COUNT_MAX);
  const writes = countOf('writes', given.writes ?? 40_000, COUNT_MAX);
  const rate = rateOf(given);
  const { warm = '0', 'pod-size': size = '6000' } = given;
  const warmWrites = warm === '0' ? 0 : countOf('warm', warm, COUNT_MAX);
  const podBytes = podSizesOf(size);
  const clientsDefault = Math.min(usualClients, nodes, pods, Math.ceil(IN_FLIGHT_BYTES / podBytes.max));
  const clients = countOf('clients', given.clients ?? clientsDefault, CLIENTS_MAX);
  if (clients > Math.min(nodes, pods))
    throw new Error(`--clients ${clients}: no two clients write the same object, so use as many --nodes and --pods`);
  const compacts = mayCompact(given);
  return {
    work: 'kubernetes',
    nodes,
    pods,
    podBytes,
    writes,
    rate,
    p99LimitMs: limitOf(given),
    warmWrites,
    clients,
    compacts,
  };
}

function podSizesOf(text: string): SizeRange {
  const sizes = text.split('-').map(bytesOf);
  const [min = Number.NaN, max = min] = sizes;
  if (sizes.length <= 2 && POD_BYTES_MIN <= min && min <= max && max <= VALUE_BYTES_MAX) return { min, max };
  throw new Error(`--pod-size ${text}: write 6000, 20KiB, 1KB-20KB or so, from ${POD_BYTES_MIN} up to 10MiB`);
}

const namesOf = (specs: readonly FlagSpec[]): string[] => specs.map(({ name }) => name);

/** @throws if one of these flags is given */
function refuse(given: Given, names: readonly string[], when: string): void {
  const name = names.find((one) => given[one] !== undefined);
  if (name !== undefined) throw new Error(`--${name} has no effect ${when}`);
}

/** @returns NaN if the text is no size */
function bytesOf(size: string): number {
  const [, digits, unit = ''] = /^(\d+) ?([a-z]*)$/i.exec(size) ?? [];
  return Number(digits) * Number(UNITS[unit.toLowerCase()]);
}

function countOf(name: string, value: string | number, max: number): number {
  const count = Number(value);
  if (!Number.isInteger(count) || count < 1 || count > max)
    throw new Error(`--${name} ${value}: write a whole number from 1 to ${max}`);
  return count;
}

function checkReport(path: string): void {
  // The ending also keeps a slip from overwriting the baseline.
  if (!/\.html?$/i.test(path)) throw new Error(`--report ${path}: name a file that ends in .html`);
  checkFolder(dirname(path), `--report ${path}`);
}

function checkFolder(dir: string, flag: string): void {
  try {
    accessSync(dir, constants.W_OK);
    if (statSync(dir).isDirectory()) return;
  } catch {
    // The advice is the same for every cause.
  }
  throw new Error(`${flag}: name a directory that exists, and in which you may write`);
}

function checkEtcd(program: string): void {
  let version: string;
  try {
    version = execFileSync(program, ['--version'], { encoding: 'utf8', stdio: 'pipe', timeout: VERSION_MS });
  } catch (err) {
    const { code = 'it does not take --version' } = err as NodeJS.ErrnoException;
    throw new Error(`--etcd ${program}: cannot run it (${code}); name the program etcd`);
  }
  if (!version.includes('etcd Version')) throw new Error(`--etcd ${program}: that is not the program etcd`);
}

function accessOf({ user, cacert, cert, key }: Given): Omit<Target, 'endpoints'> {
  const [, name, password] = /^([^:]+):(.*)$/s.exec(user ?? '') ?? [];
  if (user !== undefined && name === undefined) throw new Error('--user: write NAME:PASSWORD');
  if ((cert === undefined) !== (key === undefined)) throw new Error('--cert and --key go together');
  const files = Object.entries({ ca: cacert, cert, key }).filter(([, path]) => path !== undefined);
  const tls = Object.fromEntries(files.map(([field, path]) => [field, readFileSync(path!)]));
  try {
    if (cert !== undefined) createSecureContext(tls);
  } catch (err) {
    throw new Error(`--cert ${cert} and --key ${key} are no certificate with its key: ${(err as Error).message}`);
  }
  return {
    ...(name !== undefined && { auth: { name, password: password! } }),
    ...(files.length > 0 && { tls }),
  };
}
