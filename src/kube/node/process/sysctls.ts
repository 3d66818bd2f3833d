/** Kernel settings that a pod has for itself. Source: core/v1 Sysctl. */
import { shellWord } from '../../../base/util/text/shell-word.js';
import type { Pod } from '../../api/api-types.js';
import { forbiddenSysctls, sysctlPath } from '../checks/sysctls.js';
import { RuntimeError } from '../runtime/runtime.js';

/**
 * Commands that make the settings, from inside the namespaces of the pod.
 * @param hasNetwork false leaves out those of the network, which is the machine's
 * @throws RuntimeError SysctlForbidden
 */
export function sysctlScript({ spec }: Pod, hasNetwork: boolean): string {
  // The script runs as root, and a pod whose status has a start time skips admission.
  const [forbidden] = forbiddenSysctls(spec, []);
  if (forbidden !== undefined) throw new RuntimeError(forbidden.reason, forbidden.message);
  const lines = (spec.securityContext?.sysctls ?? []).map(({ name, value }) => {
    const path = sysctlPath(name);
    const isOwn = hasNetwork || !path.startsWith('/proc/sys/net/');
    return isOwn ? `printf %s ${shellWord(value)} >${path}\n` : '';
  });
  return lines.join('');
}
