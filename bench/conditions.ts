/** The conditions under which members are measured, as options of `Cluster`. */
import { onPath } from '../test/support/programs/binaries.js';
import { DEFAULT_TIMING } from '../test/support/servers/cluster/options.js';
import type { ClusterOptions } from '../test/support/servers/cluster.js';
import type { Authority } from '../test/support/tls/certificates.js';
import type { BenchOptions, Side } from './options.js';

/** So many members, from the first on, need `ms` longer for one sync in `every`. */
export interface SlowDisk {
  readonly members: number;
  readonly ms: number;
  readonly every: number;
}

/**
 * Delays syncs. Go makes its system calls itself, so a preloaded library would not reach etcd. strace stops a new
 * thread at every call until it has made a traced one, so those with which threads of Go and of glibc begin are traced too.
 */
const withSlowDisk = ({ ms, every }: SlowDisk): string[] => [
  ...'strace --daemonize --follow-forks --seccomp-bpf -qq --output=/dev/null'.split(' '),
  '--trace=fsync,fdatasync,sigaltstack,set_robust_list',
  `--inject=fsync,fdatasync:delay_exit=${ms * 1000}:when=1+${every}`,
];

/**
 * Shows a process a memory limit in stand-in cgroup files, in a mount namespace of its own. Nothing enforces the limit, and the
 * machine's cgroups stay as they are. The first argument is the limit in bytes.
 */
const STAND_IN_LIMIT = `
  mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup || exit
  v1=./memory$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup) v2=.$(sed -n 's/^0:://p' /proc/self/cgroup)
  mkdir -p "$v1" "$v2"
  echo "$0" | tee "$v1/memory.limit_in_bytes" "$v1/memory.soft_limit_in_bytes" "$v2/memory.max" "$v2/memory.high" >/dev/null
  cd "$OLDPWD" && exec "$@"`;

export interface Conditions {
  /** Members. Default 3. */
  readonly size?: number;
  /** Bytes that each member is told to be its container's limit. */
  readonly memoryLimit?: number;
  /** Clients and peers use TLS, and both sides show a certificate. */
  readonly hasTls?: boolean;
  readonly slowDisk?: SlowDisk;
  /** Members log errors only, so `Cluster.restart` cannot tell when they are ready. */
  readonly isQuiet?: boolean;
}

/**
 * The defaults that a user of `keel cluster` gets, time-outs included, but for the quota.
 * @param ca signs the certificate of the clients and of their listener, if they use TLS
 */
export function clusterOptions(
  side: Side,
  options: BenchOptions,
  conditions: Conditions,
  ca?: Authority,
): ClusterOptions {
  const { size = 3, slowDisk, memoryLimit, isQuiet } = conditions;
  if (slowDisk && !onPath('strace')) throw new Error('no strace: put it on PATH');
  return {
    ...DEFAULT_TIMING,
    kind: side.kind,
    program: side.program,
    keelFlags: side.flags ?? [],
    size,
    flags: [
      // Five million keys come close to the default quota.
      `--quota-backend-bytes=${8 * 2 ** 30}`,
      ...(isQuiet ? ['--log-level=error'] : []),
      ...(ca ? [`--trusted-ca-file=${ca.caFile}`, '--client-cert-auth'] : []),
    ],
    ...(ca && { tls: 'peers', certificate: ca.issue('both', { commonName: 'bench', hosts: ['127.0.0.1'] }) }),
    nodeArgs: options.nodeArgs,
    wrapper(name) {
      if (memoryLimit) return ['unshare', '--map-root-user', '--mount', 'sh', '-c', STAND_IN_LIMIT, `${memoryLimit}`];
      return slowDisk && Number(name.slice(1)) <= slowDisk.members ? withSlowDisk(slowDisk) : [];
    },
    readyTimeoutMs: 120_000,
    baseDir: options.dir,
  };
}
