/** The direction of imports in src/, as ARCHITECTURE.md draws it. All paths here are below src/. */
import { builtinModules } from 'node:module';
import { posix } from 'node:path';
import type { SourceFile } from './house.js';
import { importsOf } from './house.js';

/**
 * Layers of a folder, from the top down. A file imports from its own folder and from lower rows; folders of one row do not see
 * each other, unless `+` joins them. `*` stands for all that is not named. A folder that is not listed has no layers.
 */
const LAYERS: Readonly<Record<string, readonly string[]>> = {
  '': ['sim', 'cli', 'tools', 'testing', 'kube', 'cluster', 'index', 'store', 'client', 'base', 'ui'],
  // What users get as keel/sim needs nothing of Keel's own fault tests.
  sim: ['index selftest', 'user', 'stage', 'report rpc', 'env', 'caller history'],
  'sim/selftest': [
    'lines',
    'main',
    'runner',
    'mutants',
    'run',
    'scenarios',
    'invariants',
    'workload',
    'options',
    'faults',
  ],
  cli: ['launcher keel', 'keelctl', 'keelutl', 'common'],
  tools: ['transfer', 'bench init trial undo', 'offline v8', 'config keys members', 'terminal'],
  store: ['embed', 'gateway', 'rpc', 'server', 'peer', 'auth lease mvcc', 'storage', 'raft'],
  'store/rpc': [
    'index',
    'h2',
    'router',
    'services',
    'interceptors streaming',
    'call',
    'observers',
    'catch-up errors header',
  ],
  'store/server': [
    'index',
    'start',
    'member',
    'backup',
    'maintenance prefix-quotas reconcile rules',
    'requests',
    'replication',
    'data-dir',
    'state',
    'api+config+errors+ids+metrics+phases',
  ],
  'store/server/backup': [
    'backup index missed-restore',
    'ownership peers',
    'destination history snapshot-doubt',
    'read write',
    'plan',
    'layout',
  ],
  'store/peer': ['index', 'hub', 'ask', 'etcd', 'connection', 'api', 'identity', 'frames requests'],
  kube: ['app', 'controllers scheduler', 'node', 'kit', 'apiserver', 'api', 'util'],
  'kube/node': ['index', 'start', 'kubelet', 'pod process sim', 'checks network', 'spec', 'runtime', 'host'],
  'kube/apiserver': ['http', 'crd', 'authn+authz+admission', 'rest', 'kinds', 'registry'],
  'kube/api': ['cel', '*'],
  client: [
    'index',
    'sessions',
    'keel-client',
    'namespace',
    'concurrency values',
    'past',
    'recipe-parts',
    'services',
    'calls',
    'messages transport',
    'errors',
    'across-packages core',
  ],
  base: ['h2 wire', 'env', 'dns leveldb memory pki', 'go', 'release store', 'util'],
};

const HELPERS = ['base/dns', 'base/pki', 'base/go', 'base/release', 'base/util'];

/** A member is started through index.ts and embed. The offline commands read the store's files. */
const BELOW_PROGRAMS = [
  ...['index', 'cluster', 'client', 'base'],
  ...['store/embed', 'store/server/index', 'store/auth', 'store/lease', 'store/mvcc', 'store/storage', 'store/raft'],
];

/** Folders for which lower is not enough, and all that they see outside of themselves. */
const SEES_ONLY: Readonly<Record<string, readonly string[]>> = {
  cli: ['tools', 'kube', ...BELOW_PROGRAMS],
  tools: BELOW_PROGRAMS,
  // Servers are child processes.
  testing: ['kube', 'cluster', 'client', ...HELPERS],
  // A client of the store, so that it runs on a real etcd as well. Its server speaks HTTP/2.
  kube: ['client', 'base/h2', ...HELPERS],
  // Members are child processes: it knows their addresses, not their insides.
  cluster: ['client', 'base'],
  client: ['base/wire', ...HELPERS],
};

/** Folders that not all above them may import, and those that may. */
const SEEN_ONLY_BY: Readonly<Record<string, readonly string[]>> = {
  // The real machine is chosen at the top and handed down as an Env.
  'base/env': ['cli', 'tools', 'cluster', 'index', 'store/embed'],
  'base/leveldb': ['cli', 'store/embed', 'base/env'],
  'base/h2': ['sim', 'tools/bench', 'kube', 'store/embed', 'store/gateway', 'store/rpc'],
  client: ['sim', 'cli', 'tools', 'testing', 'kube', 'cluster', 'index', 'store/embed'],
  // The page's code runs in browsers.
  ui: [],
};

/** Packages, and the folders that may import them. */
const PACKAGES: Record<string, readonly string[]> = {
  '@aws-sdk/client-s3': ['base/env/backup/s3'],
  '@smithy/core': ['base/env/backup/s3'],
  '@grpc/grpc-js': ['client'],
  '@grpc/proto-loader': ['store/embed'],
  '@opentelemetry/api': ['base/env'],
  '@opentelemetry/core': ['base/env'],
  '@opentelemetry/otlp-transformer': ['base/env'],
  '@opentelemetry/resources': ['base/env'],
  '@opentelemetry/sdk-trace': ['base/env'],
  'age-encryption': ['base/env'],
  'agent-base': ['base/env/backup/s3'],
  'http-proxy-agent': ['base/env/backup/s3'],
  'https-proxy-agent': ['base/env/backup/s3'],
  bcryptjs: ['base/env', 'tools'],
  '@preact/signals': ['ui'],
  'classic-level': ['base/env', 'base/leveldb'],
  diff: ['cli', 'ui'],
  'dns-packet': ['base/dns/message', 'kube'],
  msgpackr: ['store/peer', 'base/wire'],
  'fast-check': ['sim/user'],
  jose: ['kube'],
  'jsonc-parser': ['base/util/text/indent-json', 'cluster', 'tools/transfer'],
  preact: ['ui'],
  uplot: ['ui'],
  'prom-client': ['kube'],
  re2js: ['kube'],
  protobufjs: ['store/embed', 'base/env/tracing'],
  ws: ['kube', 'store/gateway'],
  yaml: ['tools', 'kube'],
};

/**
 * The offences of one file of src/ against the direction of imports, as
 * `src/store/raft/log.ts:3: imports ../server/api.js: store/raft does not see store/server`.
 */
export function importOffences(file: SourceFile): string[] {
  const from = moduleOf(file.path);
  return importsOf(file).flatMap(({ specifier, line, typeOnly }) => {
    const why = specifier.startsWith('.')
      ? fileOffence(from, posix.join(posix.dirname(file.path), specifier), typeOnly)
      : packageOffence(from, specifier, typeOnly);
    return why === undefined ? [] : [`${file.path}:${line}: imports ${specifier}: ${why}`];
  });
}

/** `src/store/raft/log.ts` becomes `store/raft/log`. */
function moduleOf(path: string): string {
  return path.replace(/^src\/|\.\w+$/g, '');
}

function isIn(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

function fileOffence(from: string, target: string, typeOnly: boolean): string | undefined {
  if (!target.startsWith('src/')) return 'outside of src';
  if (!/\.[cm]?js$/.test(target)) return 'a relative import ends in .js';
  const to = moduleOf(target);
  // The simulator compares its own environment with the types of the real one.
  if (isIn(from, 'sim') && isIn(to, 'base/env') && typeOnly) return undefined;
  // The benchmark's report draws a result. Its types add no code to the page.
  if (isIn(from, 'ui/bench') && to === 'tools/bench/results/result' && typeOnly) return undefined;
  // The page and keelctl show a value alike. This file needs nothing of Node.
  if (isIn(from, 'ui') && to === 'base/util/text/indent-json') return undefined;
  return layerOffence(from, to) ?? limitOffence(from, to);
}

/** Compares the two paths in the folder where they part. */
function layerOffence(from: string, to: string): string | undefined {
  const [own, other] = [from.split('/'), to.split('/')];
  const depth = own.findIndex((name, i) => name !== other[i]);
  // A file sees the folder of its own name.
  if (depth < 0) return undefined;
  const rows = LAYERS[own.slice(0, depth).join('/')];
  if (rows === undefined) return undefined;
  const [a, b] = [own, other].map((names) => {
    const named = rows.findIndex((row) => row.split(/[ +]/).includes(names[depth]!));
    return { path: names.slice(0, depth + 1).join('/'), row: named < 0 ? rows.indexOf('*') : named };
  }) as [Place, Place];
  const unknown = [a, b].find(({ row }) => row < 0);
  if (unknown !== undefined) return `${unknown.path} has no place in LAYERS`;
  const isAllowed = a.row < b.row || (a.row === b.row && /[+*]/.test(rows[a.row]!));
  return isAllowed ? undefined : `${a.path} does not see ${b.path}`;
}

interface Place {
  readonly path: string;
  readonly row: number;
}

function limitOffence(from: string, to: string): string | undefined {
  const isOutside = (path: string, folders: readonly string[]) => !folders.some((folder) => isIn(path, folder));
  for (const [folder, seen] of Object.entries(SEES_ONLY)) {
    if (isIn(from, folder) && isOutside(to, [folder, ...seen])) return `${folder} sees only ${seen.join(', ')}`;
  }
  for (const [folder, users] of Object.entries(SEEN_ONLY_BY)) {
    if (isIn(to, folder) && isOutside(from, [folder, ...users]))
      return `${folder} is for ${users.join(', ') || 'itself'}`;
  }
  return undefined;
}

function packageOffence(from: string, specifier: string, typeOnly: boolean): string | undefined {
  if (specifier.startsWith('node:')) return undefined; // the linter's table says which built-ins a folder may use
  if (builtinModules.includes(specifier)) return `write node:${specifier}`;
  const name = specifier.startsWith('@') ? specifier.split('/').slice(0, 2).join('/') : specifier.split('/')[0]!;
  const users = PACKAGES[name];
  if (users === undefined) return `${name} is not a package that src may use`;
  return typeOnly || users.some((folder) => isIn(from, folder)) ? undefined : `${name} is for ${users.join(', ')}`;
}
