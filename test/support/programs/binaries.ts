import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The store a test runs against: our own build, or a real etcd named by the environment. */
export type StoreKind = 'keel' | 'etcd';

/** The root of the repository: the folder that holds package.json, also when this file runs compiled. */
export const REPO_ROOT = findRoot(dirname(fileURLToPath(import.meta.url)));

function findRoot(from: string): string {
  for (let dir = from; ; dir = dirname(dir)) {
    if (existsSync(join(dir, 'package.json'))) return dir;
    if (dirname(dir) === dir) throw new Error(`no package.json above ${from}`);
  }
}

/** @returns the first executable of this name on PATH, or undefined */
export function onPath(name: string): string | undefined {
  for (const dir of (process.env.PATH ?? '').split(delimiter)) {
    if (dir !== '' && existsSync(join(dir, name))) return join(dir, name);
  }
  return undefined;
}

interface Source {
  /** Folder in the cache of `npm run tools`. */
  readonly tool?: string;
  /** Variable that names the program's path. */
  readonly variable?: string;
  /** Names on PATH. Default: the program's. */
  readonly names?: readonly string[];
}

const PROGRAMS = {
  etcd: { tool: 'etcd-3.5', variable: 'KEEL_TEST_ETCD_BIN' },
  etcdctl: { tool: 'etcd-3.5', variable: 'KEEL_TEST_ETCDCTL_BIN' },
  etcdutl: { tool: 'etcd-3.5' },
  'etcd-3.4': { tool: 'etcd-3.4', names: [] },
  'etcd-3.6': { tool: 'etcd-3.6', names: [] },
  'etcd-3.7': { tool: 'etcd-3.7', names: [] },
  'keel-previous': { tool: 'keel-previous', names: [] },
  'node-12': { tool: 'node-12', names: [] },
  'node-18': { tool: 'node-18', names: [] },
  'node-20.0': { tool: 'node-20.0', names: [] },
  'node-20': { tool: 'node-20', names: [] },
  'node-22': { tool: 'node-22', names: [] },
  'node-24': { tool: 'node-24', names: [] },
  'node-26': { tool: 'node-26', names: [] },
  'node-musl': { tool: 'node-musl', names: [] },
  yarn: { tool: 'yarn', names: [] },
  bun: { tool: 'bun' },
  deno: { tool: 'deno' },
  schedulers: { tool: 'schedulers', names: [] },
  'service-libraries': { tool: 'service-libraries', names: [] },
  'croner-oldest': { tool: 'croner-oldest', names: [] },
  jest: { tool: 'jest', names: [] },
  benchmark: { tool: 'benchmark', names: [] },
  kubectl: { tool: 'kubectl', variable: 'KEEL_TEST_KUBECTL_BIN' },
  'kube-apiserver': { tool: 'kubernetes', variable: 'KUBE_APISERVER' },
  'kube-controller-manager': { tool: 'kubernetes' },
  'kube-scheduler': { tool: 'kubernetes' },
  kubeadm: { tool: 'kubernetes-node' },
  kubelet: { tool: 'kubernetes-node' },
  'kube-proxy': { tool: 'kubernetes-node' },
  containerd: { tool: 'containers', names: [] },
  runc: { tool: 'containers', names: [] },
  ptp: { tool: 'containers', names: [] },
  busybox: { tool: 'containers', names: [] },
  coredns: { tool: 'coredns' },
  helm: { tool: 'helm' },
  'kubernetes-models': { tool: 'kubernetes-models' },
  weed: { tool: 'seaweedfs' },
  prometheus: { tool: 'prometheus' },
  promtool: { tool: 'prometheus' },
  grpcurl: { tool: 'grpcurl' },
  'grpc-java': { tool: 'grpc-java', names: [] },
  'docker-compose': { tool: 'docker-compose' },
  'docker-registry': { tool: 'docker-registry' },
  nginx: { tool: 'nginx' },
  buildah: {},
  chromium: { names: ['chromium', 'chromium-browser', 'google-chrome'] },
  'headlamp-server': {},
  go: {},
  java: {},
  h2load: {},
  haproxy: {},
  bash: {},
  cc: {},
  zsh: {},
  fish: {},
} satisfies Record<string, Source>;

/** An outside program that tests use. */
export type Program = keyof typeof PROGRAMS;

/**
 * Looks in the program's variable, in the cache of `npm run tools`, then on PATH. etcd's tools are first looked for beside
 * the etcd in KEEL_TEST_ETCD_BIN. `npm test` finds nothing, so that it does the same on every machine.
 */
export function findProgram(program: Program): string | undefined {
  const { env } = process;
  if (env.KEEL_TEST_TIER === 'quick') return undefined;
  const { tool, variable, names = [program] }: Source = PROGRAMS[program];
  if (variable && env[variable]) return env[variable];
  const folders = tool ? [resolve(env.KEEL_TOOLS || join(REPO_ROOT, '.tools'), tool, 'bin')] : [];
  const isEtcdTool = tool === 'etcd-3.5' || tool === 'benchmark';
  if (isEtcdTool && env.KEEL_TEST_ETCD_BIN) folders.unshift(dirname(env.KEEL_TEST_ETCD_BIN));
  const file = program.replace(/-([\d.]+|previous)$/, '') + (process.platform === 'win32' ? '.exe' : '');
  return folders.map((folder) => join(folder, file)).find(existsSync) ?? names.map(onPath).find(Boolean);
}

/** Why the program cannot be used and how to get it, or undefined if it is there. */
export function missingProgram(program: Program): string | undefined {
  if (findProgram(program) !== undefined) return undefined;
  const { tool }: Source = PROGRAMS[program];
  return `no ${program}: ${tool ? `run npm run tools -- ${tool}` : 'put it on PATH'}`;
}

export const etcdBinary = (): string | undefined => findProgram('etcd');

/** Minor version of the etcd in use: 5 for 3.5.16. */
export function etcdMinor(): number {
  return Number(/Version: 3\.(\d+)/.exec(execFileSync(etcdBinary()!, ['--version'], { encoding: 'utf8' }))?.[1]);
}

export const etcdctlBinary = (): string | undefined => findProgram('etcdctl');
export const etcdutlBinary = (): string | undefined => findProgram('etcdutl');

/** Our own server program, as `npm run build` leaves it; KEEL_TEST_PROGRAM names another build. */
export const KEEL_PROGRAM = process.env.KEEL_TEST_PROGRAM || join(REPO_ROOT, 'dist', 'cli', 'keel.js');

/** Our own server program is built (`npm run build`). */
export function keelBuilt(): boolean {
  return existsSync(KEEL_PROGRAM);
}

/** The kind that the environment asks for (KEEL_E2E_KIND), by default our own. */
export function kindUnderTest(): StoreKind {
  const kind = process.env.KEEL_E2E_KIND ?? 'keel';
  if (kind !== 'keel' && kind !== 'etcd') throw new Error(`KEEL_E2E_KIND is ${kind}: keel or etcd is meant`);
  return kind;
}

/** Why a store of this kind cannot be started here, or undefined if it can. */
export function missing(kind: StoreKind): string | undefined {
  if (kind === 'keel') return keelBuilt() ? undefined : `${KEEL_PROGRAM} is not built`;
  return missingProgram('etcd');
}
