/** Rules of the levels `baseline` and `restricted`. Source: Kubernetes Pod Security Standards. */
import type { PodSpec, Volume } from '../../../api/api-types.js';
import type { Context } from './offenders.js';
import { allContainers, offenders, quotedList, quotedWithNoun } from './offenders.js';

export type Level = 'privileged' | 'baseline' | 'restricted';
export const LEVELS: readonly Level[] = ['privileged', 'baseline', 'restricted'];

export interface Violation {
  /** Short name of the rule: `host namespaces`. */
  readonly title: string;
  /** Offending fields: `hostNetwork=true`. */
  readonly detail: string;
}

type PodContainer = ReturnType<typeof allContainers>[number];
type Annotations = Readonly<Record<string, string>>;

interface Rule {
  readonly title: string;
  /** Returns the violation in a pod's spec, or undefined. */
  readonly check: (spec: PodSpec, annotations: Annotations) => string | undefined;
  /** True if `restricted` has a stricter rule instead. */
  readonly baselineOnly?: true;
}

const CAPABILITIES = new Set(
  'AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID SYS_CHROOT'.split(
    ' ',
  ),
);
const SELINUX_TYPES = ['container_t', 'container_init_t', 'container_kvm_t', 'container_engine_t'];
const SYSCTLS = new Set([
  'kernel.shm_rmid_forced',
  ...'ip_local_port_range ip_local_reserved_ports ip_unprivileged_port_start ping_group_range'
    .split(' ')
    .map((name) => `net.ipv4.${name}`),
  ...'fin_timeout keepalive_intvl keepalive_probes keepalive_time rmem syncookies wmem'
    .split(' ')
    .map((name) => `net.ipv4.tcp_${name}`),
]);
const VOLUMES = new Set(
  'configMap csi downwardAPI emptyDir ephemeral image persistentVolumeClaim projected secret'.split(' '),
);

const isWindows = (spec: PodSpec): boolean => spec.os?.name === 'windows';

/** Names the containers that offend, followed by `must`. */
function containersThat(spec: PodSpec, offend: (container: PodContainer) => boolean, must: string): string | undefined {
  const names = allContainers(spec)
    .filter(offend)
    .map(({ name }) => name);
  return names.length === 0 ? undefined : `${quotedWithNoun('container', names)} ${must}`;
}

/** Finds added capabilities that are not allowed. */
function addedCapabilities(spec: PodSpec, allowed: { has(name: string): boolean }): string | undefined {
  const foreign = ({ securityContext }: PodContainer): string[] =>
    securityContext?.capabilities?.add?.filter((name) => !allowed.has(name)) ?? [];
  const names = new Set(allContainers(spec).flatMap(foreign));
  const must = `must not include ${quotedList([...names].sort())} in securityContext.capabilities.add`;
  return containersThat(spec, (container) => foreign(container).length > 0, must);
}

function hostPorts(spec: PodSpec): string | undefined {
  const ports = (container: PodContainer): number[] => container.ports?.flatMap((port) => port.hostPort || []) ?? [];
  const users = allContainers(spec).filter((container) => ports(container).length > 0);
  if (users.length === 0) return undefined;
  const all = [...new Set(users.flatMap(ports))].sort((a, b) => a - b);
  const verb = users.length === 1 ? 'uses' : 'use';
  const names = users.map(({ name }) => name);
  return `${quotedWithNoun('container', names)} ${verb} hostPort${all.length === 1 ? '' : 's'} ${all.join(', ')}`;
}

function selinux(spec: PodSpec): string | undefined {
  const isForeign = (type: unknown): boolean => !!type && !SELINUX_TYPES.includes(String(type));
  const { who, contexts } = offenders(spec, ({ seLinuxOptions: options }) => {
    return isForeign(options?.type) || !!options?.user || !!options?.role;
  });
  if (who === undefined) return undefined;
  const options = contexts.map(({ seLinuxOptions = {} }) => seLinuxOptions);
  const types = [...new Set(options.map(({ type = '' }) => type).filter(isForeign))].sort();
  const faults = [
    ...(types.length === 0 ? [] : [quotedWithNoun('type', types)]),
    ...(['user', 'role'] as const)
      .filter((part) => options.some((one) => !!one[part]))
      .map((part) => `${part} may not be set`),
  ];
  return `${who} set${/^(pod|container "[^"]*")$/.test(who) ? 's' : ''} forbidden securityContext.seLinuxOptions: ${faults.join('; ')}`;
}

const PROFILES = ['RuntimeDefault', 'Localhost'];
/** Prefix of the annotations that preceded the field appArmorProfile; a container's name follows. */
const APP_ARMOR = 'container.apparmor.security.beta.kubernetes.io/';

function appArmor(spec: PodSpec, annotations: Annotations): string | undefined {
  const isForeign = (type: unknown): boolean => !!type && !PROFILES.includes(String(type));
  const { who, contexts } = offenders(spec, ({ appArmorProfile }) => isForeign(appArmorProfile?.type));
  const bad = Object.entries(annotations)
    .filter(([key, value]) => key.startsWith(APP_ARMOR) && !/^($|runtime\/default$|localhost\/)/.test(value))
    .sort();
  if (who === undefined && bad.length === 0) return undefined;
  const told = bad.map(([key, value]) => `${key}=${JSON.stringify(value)}`).join(', ');
  const setters = [who, told && `annotation${bad.length === 1 ? '' : 's'} ${told}`].filter(Boolean).join(' and ');
  const values = new Set([
    ...contexts.map(({ appArmorProfile }) => appArmorProfile?.type ?? ''),
    ...bad.map(([, v]) => v),
  ]);
  return `${setters} must not set AppArmor profile type to ${quotedList([...values].sort())}`;
}

function seccomp(spec: PodSpec): string | undefined {
  const type = ({ seccompProfile }: Context): string => seccompProfile?.type ?? '';
  const { who, contexts } = offenders(spec, (context) => !['', ...PROFILES].includes(type(context)));
  const types = quotedList([...new Set(contexts.map(type))].sort());
  return who === undefined ? undefined : `${who} must not set securityContext.seccompProfile.type to ${types}`;
}

/** Requires a setting on the pod or on each of its containers. */
function unlessSet(spec: PodSpec, isSet: (context: Context) => boolean, must: string): string | undefined {
  if (isSet(spec.securityContext ?? {})) return undefined;
  const lacking = containersThat(spec, (container) => !isSet(container.securityContext ?? {}), must);
  return lacking === undefined ? undefined : `pod or ${lacking}`;
}

function hostPaths(spec: PodSpec): string | undefined {
  const names = spec.volumes?.filter(({ hostPath }) => hostPath !== undefined).map(({ name }) => name) ?? [];
  return names.length === 0 ? undefined : quotedWithNoun('volume', names);
}

function volumeTypes(spec: PodSpec): string | undefined {
  const typeOf = (volume: Volume): string | undefined =>
    Object.keys(volume).find((field) => field !== 'name' && !VOLUMES.has(field));
  const volumes = spec.volumes?.filter((volume) => typeOf(volume) !== undefined) ?? [];
  if (volumes.length === 0) return undefined;
  const types = [...new Set(volumes.map((volume) => typeOf(volume)!))].sort();
  const names = volumes.map(({ name }) => name);
  return `${quotedWithNoun('volume', names)} ${names.length === 1 ? 'uses' : 'use'} ${quotedWithNoun('restricted volume type', types)}`;
}

/** Rules in the order in which violations are reported. */
const BASELINE: readonly Rule[] = [
  {
    title: 'forbidden AppArmor profile',
    check: appArmor,
  },
  {
    title: 'non-default capabilities',
    baselineOnly: true,
    check: (spec) => addedCapabilities(spec, CAPABILITIES),
  },
  {
    title: 'host namespaces',
    check: (spec) => {
      const shared = (['hostNetwork', 'hostPID', 'hostIPC'] as const).filter((field) => spec[field] === true);
      return shared.length === 0 ? undefined : shared.map((field) => `${field}=true`).join(', ');
    },
  },
  { title: 'hostPath volumes', baselineOnly: true, check: hostPaths },
  { title: 'hostPort', check: hostPorts },
  {
    title: 'privileged',
    check: (spec) =>
      containersThat(
        spec,
        ({ securityContext }) => securityContext?.privileged === true,
        'must not set securityContext.privileged=true',
      ),
  },
  {
    title: 'procMount',
    check: (spec) =>
      containersThat(
        spec,
        ({ securityContext }) => (securityContext?.procMount ?? 'Default') !== 'Default',
        'must not set securityContext.procMount to "Unmasked"',
      ),
  },
  { title: 'seLinuxOptions', check: selinux },
  { title: 'seccompProfile', baselineOnly: true, check: seccomp },
  {
    title: 'forbidden sysctls',
    check: (spec) => {
      const names = spec.securityContext?.sysctls?.map(({ name }) => name) ?? [];
      return names.filter((name) => !SYSCTLS.has(name)).join(', ') || undefined;
    },
  },
  {
    title: 'hostProcess',
    check: (spec) => {
      const { who } = offenders(spec, ({ windowsOptions }) => windowsOptions?.hostProcess === true);
      return who === undefined ? undefined : `${who} must not set securityContext.windowsOptions.hostProcess=true`;
    },
  },
];

const RESTRICTED: readonly Rule[] = [
  {
    title: 'allowPrivilegeEscalation != false',
    check: (spec) =>
      isWindows(spec)
        ? undefined
        : containersThat(
            spec,
            ({ securityContext }) => securityContext?.allowPrivilegeEscalation !== false,
            'must set securityContext.allowPrivilegeEscalation=false',
          ),
  },
  {
    title: 'unrestricted capabilities',
    check: (spec) => {
      if (isWindows(spec)) return undefined;
      const keeps = ({ securityContext }: PodContainer) => !securityContext?.capabilities?.drop?.includes('ALL');
      const faults = [
        containersThat(spec, keeps, 'must set securityContext.capabilities.drop=["ALL"]'),
        addedCapabilities(spec, new Set(['NET_BIND_SERVICE'])),
      ];
      return faults.filter((fault) => fault !== undefined).join('; ') || undefined;
    },
  },
  { title: 'restricted volume types', check: volumeTypes },
  {
    title: 'runAsNonRoot != true',
    check: (spec) => {
      const { who } = offenders(spec, ({ runAsNonRoot }) => runAsNonRoot === false);
      if (who !== undefined) return `${who} must not set securityContext.runAsNonRoot=false`;
      return unlessSet(spec, (context) => context.runAsNonRoot === true, 'must set securityContext.runAsNonRoot=true');
    },
  },
  {
    title: 'runAsUser=0',
    check: (spec) => {
      const { who } = offenders(spec, ({ runAsUser }) => runAsUser === 0);
      return who === undefined ? undefined : `${who} must not set runAsUser=0`;
    },
  },
  {
    title: 'seccompProfile',
    check: (spec) => {
      if (isWindows(spec)) return undefined;
      const must = 'must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"';
      return seccomp(spec) ?? unlessSet(spec, (context) => !!context.seccompProfile?.type, must);
    },
  },
];

const RULES: Readonly<Record<Level, readonly Rule[]>> = {
  privileged: [],
  baseline: BASELINE,
  restricted: [...BASELINE.filter(({ baselineOnly }) => baselineOnly !== true), ...RESTRICTED],
};

/** Checks the spec and annotations of a pod or a template. */
export function violationsOf(level: Level, spec: PodSpec, annotations: Annotations = {}): Violation[] {
  return RULES[level].flatMap(({ title, check }) => {
    const detail = check(spec, annotations);
    return detail === undefined ? [] : [{ title, detail }];
  });
}
