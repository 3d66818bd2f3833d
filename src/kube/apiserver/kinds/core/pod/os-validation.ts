/** Validates the fields of a pod that only Linux or only Windows has. */
import type { PodSpec, WindowsSecurityContextOptions } from '../../../../api/api-types.js';
import { checkDnsSubdomain } from '../../../../api/names.js';
import type { Field } from '../../field.js';
import { ifSet, matches, struct } from '../../field-rules.js';
import { containerFields } from './containers.js';

const CREDENTIALS_BYTES_MAX = 64 * 1024;
const NETBIOS_NAME = /^[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}$/;
const DOMAIN_LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i;

/** Checks `user` or `domain\user`. */
function checkUserName(name: string): string[] {
  const [user = '', domain, ...more] = name.split('\\').reverse();
  if (name === '') return ['runAsUserName cannot be an empty string'];
  if (/[^ -~\u0080-\uffff]/.test(name)) return ['runAsUserName cannot contain control characters'];
  if (more.length > 0) return ['runAsUserName cannot contain more than one backslash'];
  const isDomain = (text: string) =>
    NETBIOS_NAME.test(text) || text.split('.').every((part) => DOMAIN_LABEL.test(part));
  const faults = {
    'Domain length must be under 256 characters': Buffer.byteLength(domain ?? '') >= 256,
    "Domain doesn't match the NetBios nor the DNS format": domain !== undefined && !isDomain(domain),
    'User cannot be empty': user === '',
    'User length must not be longer than 104 characters': Buffer.byteLength(user) > 104,
    'User cannot contain only periods or spaces': /^[. ]+$/.test(user),
    'User cannot contain the following characters: "/\\:;|=,+*?<>@[]': /["/:;|=,+*?<>@[\]]/.test(user),
  };
  return Object.entries(faults).flatMap(([why, holds]) => (holds ? [`runAsUserName's ${why}`] : []));
}

function checkCredentials(text: string): string[] {
  if (text === '') return ['gmsaCredentialSpec cannot be an empty string'];
  return Buffer.byteLength(text) > CREDENTIALS_BYTES_MAX ? ['gmsaCredentialSpec size must be under 64 KiB'] : [];
}

export const WINDOWS_OPTIONS = struct<WindowsSecurityContextOptions>({
  gmsaCredentialSpecName: ifSet(matches(checkDnsSubdomain)),
  gmsaCredentialSpec: ifSet(matches(checkCredentials)),
  runAsUserName: ifSet(matches(checkUserName)),
});

/** Fields that a pod of each system may not have: in its spec, and in its own and its containers' security contexts. */
const FOREIGN = {
  linux: { why: 'windows options cannot be set for a linux pod', spec: [], context: ['windowsOptions'] },
  windows: {
    why: 'cannot be set for a windows pod',
    spec: ['hostUsers', 'hostPID', 'hostIPC', 'shareProcessNamespace'],
    context: [
      ...['appArmorProfile', 'seLinuxOptions', 'seccompProfile', 'runAsUser', 'runAsGroup'],
      ...['fsGroup', 'fsGroupChangePolicy', 'sysctls', 'supplementalGroups', 'supplementalGroupsPolicy'],
      ...['seLinuxChangePolicy', 'capabilities', 'readOnlyRootFilesystem', 'privileged', 'allowPrivilegeEscalation'],
      'procMount',
    ],
  },
};

export function validateOs(spec: Field<PodSpec>): void {
  validateHostProcess(spec);
  const name = spec.value.os?.name;
  if (name === undefined) return;
  if (name === '') return spec.at('os').at('name').required();
  if (name !== 'linux' && name !== 'windows') return spec.at('os').notSupported(Object.keys(FOREIGN), name);
  const foreign = FOREIGN[name];
  const forbid = (holder: Field<object | undefined>, names: readonly string[]) => {
    for (const field of names) if (field in (holder.value ?? {})) holder.below(field, true).forbidden(foreign.why);
  };
  forbid(spec, foreign.spec);
  forbid(spec.at('securityContext'), foreign.context);
  for (const container of containerFields(spec)) forbid(container.at('securityContext'), foreign.context);
}

/** Either all containers are processes of the Windows host, in its network, or none is. */
function validateHostProcess(spec: Field<PodSpec>): void {
  const ofPod = spec.value.securityContext?.windowsOptions?.hostProcess;
  const chosen = containerFields(spec).map((container) => {
    const own = container.value.securityContext?.windowsOptions?.hostProcess;
    if (ofPod !== undefined && own === !ofPod) {
      const why = `pod hostProcess value must be identical if both are specified, was ${ofPod}`;
      container.at('securityContext').at('windowsOptions').at('hostProcess').invalid(why);
    }
    return own ?? ofPod ?? false;
  });
  if (!chosen.includes(true)) return;
  if (chosen.includes(false)) {
    spec.invalid('If pod contains any hostProcess containers then all containers must be HostProcess containers', '');
  }
  if (spec.value.hostNetwork) return;
  spec.at('hostNetwork').invalid('hostNetwork must be true if pod contains any hostProcess containers', false);
}
