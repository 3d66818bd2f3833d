import type { Pod } from '../../api/api-types.js';
import type { EventRecorder } from '../../kit/index.js';

/** A reason for which a kubelet, containerd or runc refuses a pod or a container, whatever its image holds. */
export interface Finding {
  /** The kubelet's reason, such as `SysctlForbidden`. */
  readonly reason: string;
  readonly message: string;
  /** Set where a process node may be able to run the pod all the same. */
  readonly about?: { readonly image: string } | 'unsafe sysctl' | 'sysctl value' | 'program';
}

interface Judge {
  readonly runtime: { excuses?(finding: Finding): boolean };
  readonly events: EventRecorder;
}

/** Returns the first finding that the runtime does not excuse. Each one that it excuses becomes a warning. */
export function firstRefusal(pod: Pod, findings: Iterable<Finding>, { runtime, events }: Judge): Finding | null {
  for (const finding of findings) {
    if (runtime.excuses?.(finding) !== true) return finding;
    const message = `This node goes on, but a kubelet would stop with ${finding.reason}: ${finding.message}`;
    events.event(pod, 'Warning', 'KubeletWouldRefuse', message);
  }
  return null;
}
