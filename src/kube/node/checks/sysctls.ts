/** Which kernel settings a pod may have. Source: the kubelet's sysctl allowlist. */
import type { PodSpec } from '../../api/api-types.js';
import type { Finding } from '../runtime/finding.js';

/** Settings that cannot harm others, which kubelets allow without being told. All of them take numbers. */
const SAFE_SYSCTLS: ReadonlySet<string> = new Set([
  'kernel.shm_rmid_forced',
  'net.ipv4.ip_local_port_range',
  'net.ipv4.ip_local_reserved_ports',
  'net.ipv4.ip_unprivileged_port_start',
  'net.ipv4.ping_group_range',
  'net.ipv4.tcp_fin_timeout',
  'net.ipv4.tcp_keepalive_intvl',
  'net.ipv4.tcp_keepalive_probes',
  'net.ipv4.tcp_keepalive_time',
  'net.ipv4.tcp_notsent_lowat',
  'net.ipv4.tcp_rmem',
  'net.ipv4.tcp_slow_start_after_idle',
  'net.ipv4.tcp_syncookies',
  'net.ipv4.tcp_wmem',
]);

const NAMESPACED =
  /^(?:(?:net|user|fs\.mqueue)\.|kernel\.(?:domainname|sem|shm(?:all|max|mni|_rmid_forced)?|msg(?:max|mnb|mni)?)$)/;

/** If the first separator of a name is a slash, its slashes and dots have swapped their meanings. */
function dottedSysctl(name: string): string {
  return /^[^.]*\//.test(name) ? name.replace(/[./]/g, (separator) => (separator === '.' ? '/' : '.')) : name;
}

/** @param patterns of --allowed-unsafe-sysctls: names, or prefixes that end with `*` */
export function* forbiddenSysctls(spec: PodSpec, patterns: readonly string[]): Iterable<Finding> {
  for (const sysctl of spec.securityContext?.sysctls ?? []) {
    const name = dottedSysctl(sysctl.name);
    const forbidden = (why: string): Finding => {
      return { reason: 'SysctlForbidden', message: `forbidden sysctl: "${name}" ${why}`, about: 'unsafe sysctl' };
    };
    if (!isSysctlAllowed(name, patterns)) yield forbidden('not allowlisted');
    else if (name.startsWith('user.') && spec.hostUsers !== false)
      yield forbidden('not allowed with host User enabled');
  }
}

export function isInvalidSysctlValue(name: string, value: string): boolean {
  return SAFE_SYSCTLS.has(dottedSysctl(name)) && !/^[-,\s\d]*$|^0x[\da-f]+$/i.test(value);
}

/** @param name of a safe sysctl */
export function sysctlPath(name: string): string {
  return `/proc/sys/${name.replaceAll('.', '/')}`;
}

function isSysctlAllowed(name: string, patterns: readonly string[]): boolean {
  const matches = (pattern: string) =>
    pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
  return SAFE_SYSCTLS.has(name) || patterns.map(dottedSysctl).some(matches);
}

/** @returns why a kubelet does not start with this pattern in --allowed-unsafe-sysctls, or null */
export function sysctlPatternError(pattern: string): string | null {
  if (!/^[-\w./]*\*?$/.test(pattern)) return `${JSON.stringify(pattern)} is neither a name nor a prefix with a final *`;
  const prefix = dottedSysctl(pattern).replace('*', '');
  return NAMESPACED.test(prefix) ? null : `the sysctls ${JSON.stringify(prefix)} are not known to be namespaced`;
}
