import { execFileSync } from 'node:child_process';
import { accessSync, constants, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { createSecureContext } from 'node:tls';
import { parseArgs } from 'node:util';
import { parseDurationMs } from '../../base/go/duration.js';
import { parseEndpoint } from '../../client/endpoint.js';
import type { TlsOptions } from '../../client/index.js';

export const USAGE = `Usage:

  keel bench [flags]    measure the throughput and latency of writes

Without --endpoints it starts three members on this machine, and removes them afterwards.

  --value-size SIZE     of each value: 256, 4KiB, 1MiB. Default 256
  --clients N           puts in flight. Default 1000, and fewer for values above 16 KiB
  --duration TIME       of the measurement: 30s, 2m. Default 8s, after 2s to warm up
  --etcd PATH           measure three members of this etcd too, and show both
  --dir FOLDER          for the members' data: the disk that is measured. Default: the one for temporary files

  --endpoints URL,...   measure a running Keel or etcd instead, below a prefix that is removed afterwards
  --user NAME:PASSWORD  for those endpoints; so are --cacert FILE, --cert FILE and --key FILE
`;

/** Work of a measurement. */
export interface Load {
  readonly valueBytes: number;
  readonly clients: number;
  readonly durationMs: number;
}

export interface BenchOptions extends Load {
  readonly etcd: string | undefined;
  readonly dir: string;
  /** Cluster that runs already; null if one is to be started. */
  readonly target: Target | null;
}

export type Target = {
  readonly endpoints: readonly string[];
  readonly auth?: { readonly name: string; readonly password: string };
  readonly tls?: TlsOptions;
};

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
export const VALUE_BYTES_MAX = 10 << 20;
const VERSION_MS = 30_000;
const CLIENTS_MAX = 100_000;
/** Bytes that the default number of clients keeps in flight at most. */
const IN_FLIGHT_BYTES = 16 << 20;
const FLAGS = [
  'value-size',
  'clients',
  'duration',
  'etcd',
  'dir',
  'endpoints',
  'user',
  'cacert',
  'cert',
  'key',
] as const;

/** @throws Error with a line for the user */
export function parseOptions(args: readonly string[]): BenchOptions {
  const options = Object.fromEntries(FLAGS.map((name) => [name, { type: 'string' as const }]));
  const given = parseArgs({ args: [...args], options }).values as Partial<Record<(typeof FLAGS)[number], string>>;
  const { 'value-size': size = '256', duration = '8s', endpoints } = given;
  const [, digits, unit = ''] = /^(\d+) ?([a-z]*)$/i.exec(size) ?? [];
  const valueBytes = Number(digits) * Number(UNITS[unit.toLowerCase()]);
  if (!(valueBytes <= VALUE_BYTES_MAX)) throw new Error(`--value-size ${size}: write 256, 4KiB or so, up to 10MiB`);
  const clients = Number(given.clients ?? Math.min(1000, Math.ceil(IN_FLIGHT_BYTES / valueBytes)));
  if (!Number.isInteger(clients) || clients < 1 || clients > CLIENTS_MAX)
    throw new Error(`--clients ${given.clients}: write a whole number from 1 to ${CLIENTS_MAX}`);
  const durationMs = parseDurationMs(/^[\d.]+$/.test(duration) ? `${duration}s` : duration);
  if (typeof durationMs === 'string' || durationMs <= 0) throw new Error(`--duration ${duration}: write 30s, 2m or so`);
  const unused = endpoints === undefined ? (['user', 'cacert', 'cert', 'key'] as const) : (['dir'] as const);
  for (const name of unused) {
    if (given[name] !== undefined)
      throw new Error(`--${name} has no effect ${endpoints === undefined ? 'without' : 'with'} --endpoints`);
  }
  const target = endpoints === undefined ? null : { endpoints: endpoints.split(','), ...accessOf(given) };
  for (const endpoint of target?.endpoints ?? []) addressOf(endpoint, target!);
  const { etcd, dir = tmpdir() } = given;
  if (target === null || etcd !== undefined) checkFolder(dir);
  if (etcd !== undefined) checkEtcd(etcd);
  return { valueBytes, clients, durationMs, etcd, dir, target };
}

/** @throws if the load cannot connect to such an endpoint */
export function addressOf(endpoint: string, { tls }: Target): { host: string; port: number; isTls: boolean } {
  const { target, secure } = parseEndpoint(endpoint, tls !== undefined);
  const [, host, port = '443'] = /^dns:\[?(.+?)\]?(?::(\d+))?$/.exec(target) ?? [];
  if (host === undefined) throw new Error(`${endpoint}: keel bench needs a TCP port`);
  return { host, port: Number(port), isTls: secure ?? tls !== undefined };
}

function checkFolder(dir: string): void {
  try {
    accessSync(dir, constants.W_OK);
    if (statSync(dir).isDirectory()) return;
  } catch {
    // The advice is the same for every cause.
  }
  throw new Error(`--dir ${dir}: name a folder that exists, and in which you may write`);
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

function accessOf({ user, cacert, cert, key }: Partial<Record<string, string>>): Omit<Target, 'endpoints'> {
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
