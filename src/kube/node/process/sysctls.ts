/** Kernel settings that a pod has for itself. Source: core/v1 Sysctl. */
import type { Pod } from '../../api/api-types.js';
import { SAFE_SYSCTLS } from '../checks/sysctls.js';
import { RuntimeError } from '../runtime/runtime.js';
import { quote } from './shell.js';

/**
 * Commands that make the settings, from inside the namespaces of the pod.
 * @param hasNetwork false leaves out those of the network, which is the machine's
 * @throws RuntimeError SysctlForbidden
 */
export function sysctlScript({ spec }: Pod, hasNetwork: boolean): string {
  const lines = (spec.securityContext?.sysctls ?? []).map(({ name, value }) => {
    const dotted = name.replaceAll('/', '.');
    if (!SAFE_SYSCTLS.has(dotted))
      throw new RuntimeError('SysctlForbidden', `forbidden sysctl: ${JSON.stringify(name)}`);
    const isOwn = hasNetwork || !dotted.startsWith('net.');
    return isOwn ? `printf %s ${quote(value)} >/proc/sys/${dotted.replaceAll('.', '/')}\n` : '';
  });
  return lines.join('');
}
