/** Kernel settings that a pod has for itself. Source: core/v1 Sysctl. */
import type { Pod } from '../../api/api-types.js';
import { RuntimeError } from '../runtime.js';
import { quote } from './shell.js';

/** Settings that cannot harm others, which kubelets allow without being told. */
const SAFE = new Set([
  'kernel.shm_rmid_forced',
  ...['ip_local_port_range', 'ip_local_reserved_ports', 'ip_unprivileged_port_start', 'ping_group_range'].map(ipv4),
  ...['fin_timeout', 'keepalive_intvl', 'keepalive_probes', 'keepalive_time', 'rmem', 'syncookies', 'wmem'].map(
    (name) => ipv4(`tcp_${name}`),
  ),
]);

function ipv4(name: string): string {
  return `net.ipv4.${name}`;
}

/**
 * Commands that make the settings, from inside the namespaces of the pod.
 * @param hasNetwork false leaves out those of the network, which is the machine's
 * @throws RuntimeError SysctlForbidden
 */
export function sysctlScript({ spec }: Pod, hasNetwork: boolean): string {
  const lines = (spec.securityContext?.sysctls ?? []).map(({ name, value }) => {
    const dotted = name.replaceAll('/', '.');
    if (!SAFE.has(dotted)) throw new RuntimeError('SysctlForbidden', `forbidden sysctl: ${JSON.stringify(name)}`);
    const isOwn = hasNetwork || !dotted.startsWith('net.');
    return isOwn ? `printf %s ${quote(value)} >/proc/sys/${dotted.replaceAll('.', '/')}\n` : '';
  });
  return lines.join('');
}
