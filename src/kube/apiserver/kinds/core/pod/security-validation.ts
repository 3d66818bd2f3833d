/** Validates security contexts of pods and containers. */
import type { PodSecurityContext, SeccompProfile, SecurityContext } from '../../../../api/api-types.js';
import { checkDnsLabel } from '../../../../api/names.js';
import type { Field } from '../../field.js';
import { checkLocalPath } from '../../local-path.js';

const PROFILES = ['Localhost', 'RuntimeDefault', 'Unconfined'];

/** Validates a container's context. */
export function validateSecurityContext(context: Field<SecurityContext | undefined>): void {
  if (!context.value) return;
  validateShared(context);
  context.at('procMount').oneOf(['Default', 'Unmasked']);
  validateEscalation(context, context.value);
  context.at('windowsOptions').at('gmsaCredentialSpecName').optional(checkDnsLabel);
}

/** Refuses privileges that would make `allowPrivilegeEscalation: false` ineffective. */
function validateEscalation(context: Field, { allowPrivilegeEscalation, privileged, capabilities }: SecurityContext) {
  if (allowPrivilegeEscalation !== false) return;
  const why = 'cannot set `allowPrivilegeEscalation` to false and';
  if (privileged === true) context.invalid(`${why} \`privileged\` to true`);
  if (capabilities?.add?.includes('CAP_SYS_ADMIN')) context.invalid(`${why} \`capabilities.Add\` CAP_SYS_ADMIN`);
}

const SYSCTL = /^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$/;
const SYSCTL_LENGTH_MAX = 253;

/** Validates a pod's context. */
export function validatePodSecurityContext(context: Field<PodSecurityContext | undefined>): void {
  validateShared(context);
  context.at('fsGroup').inRange(0);
  for (const group of context.at('supplementalGroups').items()) group.inRange(0);
  context.at('fsGroupChangePolicy').oneOf(['Always', 'OnRootMismatch']);
  context.at('supplementalGroupsPolicy').oneOf(['Merge', 'Strict']);
  const seen = new Set();
  for (const sysctl of context.at('sysctls').items()) {
    const name = sysctl.at('name');
    if (!name.value) name.required();
    else if (name.value.length > SYSCTL_LENGTH_MAX || !SYSCTL.test(name.value)) {
      name.invalid(`must have at most ${SYSCTL_LENGTH_MAX} characters and match regex ${SYSCTL.source}`);
    } else name.once(seen);
  }
}

function validateShared(context: Field<SecurityContext | PodSecurityContext | undefined>): void {
  context.at('runAsUser').inRange(0);
  context.at('runAsGroup').inRange(0);
  validateProfile(context.at('seccompProfile'), 'seccomp');
  validateProfile(context.at('appArmorProfile'), 'AppArmor');
}

/** Only a profile of type Localhost has a name. */
function validateProfile(profile: Field<SeccompProfile | undefined>, what: 'seccomp' | 'AppArmor'): void {
  if (!profile.value) return;
  const type = profile.at('type');
  const name = profile.at('localhostProfile');
  if (type.value) type.oneOf(PROFILES);
  else type.required(`type is required when ${what === 'seccomp' ? 'seccompProfile' : 'appArmorProfile'} is set`);
  if (type.value === 'Localhost') {
    if (!name.value) name.required(`must be set when ${what} type is Localhost`);
    else if (what === 'seccomp') name.optional(checkLocalPath);
  } else if (name.value !== undefined) {
    const why = `can only be set when ${what} type is Localhost`;
    name.invalid(why, what === 'seccomp' ? profile.value : name.value);
  }
}
