/** Validates security contexts of pods and containers, and what they require of the rest of the pod. */
import type {
  AppArmorProfile,
  PodSecurityContext,
  PodSpec,
  SeccompProfile,
  SecurityContext,
} from '../../../../api/api-types.js';
import type { Field } from '../../field.js';
import type { Rules } from '../../field-rules.js';
import { each, ifSet, inRange, oneOf, struct } from '../../field-rules.js';
import { checkLocalPath } from '../../local-path.js';
import { containerFields } from './containers.js';
import { WINDOWS_OPTIONS } from './os-validation.js';

const PROFILES = ['Localhost', 'RuntimeDefault', 'Unconfined'];
export const APP_ARMOR_BYTES_MAX = 4095;
const ID = inRange(0);

function validateProfileType(type: Field<string>, profile: string): void {
  if (type.value) type.oneOf(PROFILES);
  else type.required(`type is required when ${profile} is set`);
}

/** Only a profile of type Localhost has a name. */
function validateSeccomp(profile: Field<SeccompProfile>): void {
  const name = profile.at('localhostProfile');
  validateProfileType(profile.at('type'), 'seccompProfile');
  if (profile.value.type !== 'Localhost') {
    if (name.value !== undefined) name.invalid('can only be set when seccomp type is Localhost', profile.value);
  } else if (name.value === undefined) name.required('must be set when seccomp type is Localhost');
  else name.matches(checkLocalPath);
}

function validateAppArmor(profile: Field<AppArmorProfile>): void {
  const { type, localhostProfile = '' } = profile.value;
  const name = profile.at('localhostProfile');
  validateProfileType(profile.at('type'), 'appArmorProfile');
  if (type === 'Localhost') {
    name.mandatory(undefined, 'must be set when AppArmor type is Localhost');
    if (localhostProfile !== localhostProfile.trim()) name.invalid('must not be padded with whitespace');
    if (Buffer.byteLength(localhostProfile) > APP_ARMOR_BYTES_MAX) name.tooLong(APP_ARMOR_BYTES_MAX);
  } else if (name.value !== undefined && PROFILES.includes(type)) {
    name.invalid('can only be set when AppArmor type is Localhost');
  }
}

const SHARED: Rules<SecurityContext & PodSecurityContext> = {
  runAsUser: ID,
  runAsGroup: ID,
  seccompProfile: ifSet(validateSeccomp),
  windowsOptions: WINDOWS_OPTIONS,
  appArmorProfile: ifSet(validateAppArmor),
};

/** Validates a container's context. */
export const validateSecurityContext = struct<SecurityContext>(
  { ...SHARED, procMount: oneOf('Default', 'Unmasked') },
  (context) => {
    // Refuses privileges that would make `allowPrivilegeEscalation: false` ineffective.
    const { allowPrivilegeEscalation, privileged, capabilities } = context.value;
    if (allowPrivilegeEscalation !== false) return;
    const why = 'cannot set `allowPrivilegeEscalation` to false and';
    if (privileged === true) context.invalid(`${why} \`privileged\` to true`);
    if (capabilities?.add?.includes('CAP_SYS_ADMIN')) context.invalid(`${why} \`capabilities.Add\` CAP_SYS_ADMIN`);
  },
);

const POD_CONTEXT = struct<PodSecurityContext>({
  ...SHARED,
  fsGroup: ID,
  supplementalGroups: each(ID),
  fsGroupChangePolicy: oneOf('Always', 'OnRootMismatch'),
  supplementalGroupsPolicy: oneOf('Merge', 'Strict'),
  seLinuxChangePolicy: oneOf('MountOption', 'Recursive'),
});

export function validatePodSecurity(spec: Field<PodSpec>): void {
  const context = spec.at('securityContext');
  POD_CONTEXT(context);
  validateSysctls(spec);
  if (spec.value.shareProcessNamespace && spec.value.hostPID) {
    context.below('shareProcessNamespace', true).invalid('ShareProcessNamespace and HostPID cannot both be enabled');
  }
  validateUserNamespace(spec);
}

const SYSCTL = /^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$/;
const SYSCTL_LENGTH_MAX = 253;
/** Settings of the namespaces that a pod can share with its node. */
const HOST_SYSCTLS = [
  ['hostNetwork', /^net\./],
  ['hostIPC', /^(fs\.mqueue\.|kernel\.(sem|shm(all|max|mni|_rmid_forced)?|msg(max|mnb|mni)?)$)/],
] as const;

function validateSysctls(spec: Field<PodSpec>): void {
  const seen = new Set();
  for (const sysctl of spec.at('securityContext').at('sysctls').items()) {
    const name = sysctl.at('name');
    if (!name.value) name.required();
    else if (name.value.length > SYSCTL_LENGTH_MAX || !SYSCTL.test(name.value)) {
      name.invalid(`must have at most ${SYSCTL_LENGTH_MAX} characters and match regex ${SYSCTL.source}`);
    } else name.once(seen);
    const dotted = name.value.replaceAll('/', '.');
    for (const [shared, names] of HOST_SYSCTLS) {
      if (spec.value[shared] && names.test(dotted)) name.invalid(`may not be specified when '${shared}' is true`);
    }
  }
}

/** Namespaces of the node, by their names in errors. */
const HOST_NAMESPACES = { hostNetwork: 'hostNetwork', HostPID: 'hostPID', HostIPC: 'hostIPC' } as const;

function validateUserNamespace(spec: Field<PodSpec>): void {
  const hasOwnUsers = spec.value.hostUsers === false;
  const why = 'when `hostUsers` is false';
  for (const [spelled, name] of Object.entries(HOST_NAMESPACES)) {
    if (hasOwnUsers && spec.value[name]) spec.at(name).named(spelled).forbidden(why);
  }
  for (const container of containerFields(spec)) {
    const { volumeDevices, securityContext } = container.value;
    if (hasOwnUsers && volumeDevices?.length) container.at('volumeDevices').forbidden(why);
    if (hasOwnUsers || securityContext?.procMount !== 'Unmasked') continue;
    container.at('securityContext').at('procMount').invalid('`hostUsers` must be false to use `Unmasked`');
  }
}
