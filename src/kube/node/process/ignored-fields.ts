/** Fields of a pod that processes of this machine cannot honour. */
import type { FieldPaths } from '../runtime/ignored-fields.js';
import type { ContainerOptions } from './start-container.js';

const CONTEXT = 'containers.securityContext';
const inPodAndContainers = (path: string): string[] => [`securityContext.${path}`, `${CONTEXT}.${path}`];

const ALWAYS: FieldPaths = [
  'shareProcessNamespace',
  'setHostnameAsFQDN',
  'resources.limits',
  'containers.resources.limits.cpu',
  'containers.resources.limits.ephemeral-storage',
  'containers.volumeDevices',
  'containers.volumeMounts.mountPropagation=Bidirectional|HostToContainer',
  'containers.volumeMounts.recursiveReadOnly=Enabled',
  ...inPodAndContainers('seccompProfile.type=Localhost|RuntimeDefault'),
  ...inPodAndContainers('appArmorProfile.type=Localhost|RuntimeDefault'),
  ...inPodAndContainers('seLinuxOptions'),
];

export function ignoredByProcesses({ namespaces, canLimit }: ContainerOptions): FieldPaths {
  return [
    ...ALWAYS,
    ...(namespaces === null
      ? [`${CONTEXT}.readOnlyRootFilesystem`, 'hostname']
      : // A container has processes of its own in any case.
        ['hostPID']),
    ...(canLimit ? [] : [`${CONTEXT}.capabilities`, `${CONTEXT}.allowPrivilegeEscalation=false`]),
    ...(namespaces?.shared ? [] : ['securityContext.sysctls', 'volumes.emptyDir.medium']),
    ...(process.getuid?.() === 0 ? [] : ['securityContext.fsGroup', 'securityContext.supplementalGroups']),
  ];
}
