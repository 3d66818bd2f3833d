/** --kubernetes-bin: Kubernetes' own kube-controller-manager and kube-scheduler run in place of Keel's controllers. */
import { execFile } from 'node:child_process';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { KeyAndCertificate } from '../../base/pki/certificate.js';
import { writeDurably } from '../../base/util/files/durable-file.js';
import { KUBERNETES_VERSION } from '../api/types/version.js';
import { ChildProgram } from './child-program.js';
import { controllersFor, KEPT_CONTROLLERS, selectControllers } from './controllers.js';
import { kubeconfig } from './kubeconfig.js';
import type { KubeOptions } from './options.js';
import { KubeConfigError } from './options.js';
import { loadOrCreateCertificate, validity } from './pki.js';

const MANAGER = 'kube-controller-manager';
const SCHEDULER = 'kube-scheduler';
const VERSION_MS = 60_000;

export interface ProgramSite {
  /** URL at which this machine reaches the server. */
  readonly server: string;
  readonly ca: KeyAndCertificate;
  readonly serviceCidr: string;
  readonly clusterCidr: string;
}

/** Warns of a version that Kubernetes does not support with this API. @throws KubeConfigError if a program does not run */
export async function checkKubernetesPrograms({ kubernetesBin, node, log }: KubeOptions): Promise<void> {
  if (kubernetesBin === undefined) return;
  if (process.platform === 'win32') throw new KubeConfigError('--kubernetes-bin does not work on Windows');
  if (node === 'process') {
    throw new KubeConfigError("--kubernetes-bin does not work with --node=process, which needs Keel's controllers");
  }
  const served = Number.parseInt(KUBERNETES_VERSION.minor, 10);
  const needed = `the directory must hold ${MANAGER} and ${SCHEDULER} of Kubernetes 1.${served}`;
  const check = async (program: string): Promise<void> => {
    const path = resolve(kubernetesBin, program);
    const { stdout } = await promisify(execFile)(path, ['--version'], { timeout: VERSION_MS }).catch((err) => {
      throw new KubeConfigError(`--kubernetes-bin: ${path} does not run (${err.code ?? err.signal}); ${needed}`);
    });
    const minor = Number(/^Kubernetes v1\.(\d+)\./.exec(stdout)?.[1]);
    // Kubernetes' version skew policy allows these programs to be one minor version older than the API.
    if (minor !== served && minor !== served - 1) {
      log.warn(`--kubernetes-bin: ${program} has an unsupported version; ${needed}`, { version: stdout.trim() });
    }
  };
  await Promise.all([MANAGER, SCHEDULER].map(check));
}

/** Starts those of the two programs that `--controllers` asks for. @throws errors of the file system */
export function startKubernetesPrograms(options: KubeOptions, site: ProgramSite): ChildProgram[] {
  const { kubernetesBin, controllers: selection = [], nodeGraceMs, leaderElection, log } = options;
  if (kubernetesBin === undefined) return [];
  const start = (program: string, flags: readonly string[]): ChildProgram => {
    const shared = [
      `--kubeconfig=${writeKubeconfig(options, site, program)}`,
      '--secure-port=0',
      ...duration('leader-elect-lease-duration', leaderElection?.leaseMs),
      ...duration('leader-elect-renew-deadline', leaderElection?.renewDeadlineMs),
      ...duration('leader-elect-retry-period', leaderElection?.retryMs),
    ];
    return new ChildProgram(resolve(kubernetesBin, program), [...shared, ...flags], log);
  };
  const all = controllersFor({});
  const selected = new Set(selectControllers(selection, all).map(([name]) => name));
  const controllers = Object.keys(all)
    .filter((name) => name !== 'scheduler' && name !== 'kubeadm-objects-controller')
    .map((name) => (selected.has(name) && !KEPT_CONTROLLERS.has(name) ? name : `-${name}`));
  if (selection.includes('*')) controllers.push('*');
  const managerFlags = [
    `--controllers=${controllers}`,
    '--use-service-account-credentials',
    `--root-ca-file=${resolve(options.dataDir, 'pki', 'ca.crt')}`,
    `--allocate-node-cidrs=${selected.has('node-ipam-controller')}`,
    `--cluster-cidr=${site.clusterCidr}`,
    `--service-cluster-ip-range=${site.serviceCidr}`,
    // The controller manager creates this folder, by default below /usr.
    `--flex-volume-plugin-dir=${resolve(options.dataDir, 'volume-plugins')}`,
    ...duration('node-monitor-grace-period', nodeGraceMs),
  ];
  return [
    ...(controllers.some((name) => !name.startsWith('-')) ? [start(MANAGER, managerFlags)] : []),
    ...(selected.has('scheduler') ? [start(SCHEDULER, [])] : []),
  ];
}

function duration(flag: string, ms: number | undefined): string[] {
  return ms === undefined ? [] : [`--${flag}=${ms}ms`];
}

/** Gives the program the user to which the default roles are bound. @returns the path of its kubeconfig */
function writeKubeconfig({ dataDir, serverCert }: KubeOptions, { server, ca }: ProgramSite, program: string): string {
  const now = Date.now();
  const identity = loadOrCreateCertificate({ dir: join(dataDir, 'pki'), hosts: [], now }, program, {
    commonName: `system:${program}`,
    issuer: ca,
    usages: ['client'],
    // Nobody renews the certificate while the program runs. Its key lies beside that of the CA, so it may last as long.
    ...validity(now, 'ca'),
  });
  const file = resolve(dataDir, `${program}.kubeconfig`);
  writeDurably(file, kubeconfig({ server, ca: serverCert ?? ca.cert, ...identity }));
  return file;
}
