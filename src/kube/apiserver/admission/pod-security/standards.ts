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
  readonly check: (spec: PodSpec, minor: number, annotations: Annotations) => string | undefined;
  /** Minor version of Kubernetes that added the rule. Default 0. */
  readonly since?: number;
  /** Title of the rule of `baseline` that this stricter one replaces. */
  readonly replaces?: string;
}

const CAPABILITIES = new Set(
  'AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID SYS_CHROOT'.split(
    ' ',
  ),
);
/** Allowed values, each with the minor version of Kubernetes that first allowed it. */
type Allowed = ReadonlyMap<string, number>;
const from = (minor: number, names: string, prefix = '') =>
  names.split(' ').map((name) => [prefix + name, minor] as const);
const allows = (allowed: Allowed, name: string, minor: number): boolean =>
  allowed.has(name) && allowed.get(name)! <= minor;

const SELINUX_TYPES: Allowed = new Map([
  ...from(0, 'container_t container_init_t container_kvm_t'),
  ...from(31, 'container_engine_t'),
]);
const SYSCTLS: Allowed = new Map([
  ...from(0, 'kernel.shm_rmid_forced'),
  ...from(0, 'ip_local_port_range ip_unprivileged_port_start ping_group_range tcp_syncookies', 'net.ipv4.'),
  ...from(27, 'ip_local_reserved_ports', 'net.ipv4.'),
  ...from(29, 'fin_timeout keepalive_intvl keepalive_probes keepalive_time', 'net.ipv4.tcp_'),
  ...from(32, 'rmem wmem', 'net.ipv4.tcp_'),
  ...from(37, 'notsent_lowat slow_start_after_idle', 'net.ipv4.tcp_'),
]);
const VOLUMES = new Set(
  'configMap csi downwardAPI emptyDir ephemeral image persistentVolumeClaim projected secret'.split(' '),
);

/** Since 1.25, pods for Windows are exempt from the rules that only Linux has. */
const isWindows = (spec: PodSpec, minor: number): boolean => minor >= 25 && spec.os?.name === 'windows';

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

function handlerHosts(spec: PodSpec): string | undefined {
  const hostsOf = ({ livenessProbe, readinessProbe, startupProbe, lifecycle }: PodContainer): string[] =>
    [livenessProbe, readinessProbe, startupProbe, lifecycle?.postStart, lifecycle?.preStop].flatMap(
      (handler) => handler?.httpGet?.host || handler?.tcpSocket?.host || [],
    );
  const users = allContainers(spec).filter((container) => hostsOf(container).length > 0);
  if (users.length === 0) return undefined;
  const names = users.map(({ name }) => name).sort();
  const hosts = quotedWithNoun('probe or lifecycle host', [...new Set(users.flatMap(hostsOf))].sort());
  return `${quotedWithNoun('container', names)} ${names.length === 1 ? 'uses' : 'use'} ${hosts}`;
}

function selinux(spec: PodSpec, minor: number): string | undefined {
  const isForeign = (type: unknown): boolean => !!type && !allows(SELINUX_TYPES, String(type), minor);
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

function appArmor(spec: PodSpec, _minor: number, annotations: Annotations): string | undefined {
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
    check: (spec) => addedCapabilities(spec, CAPABILITIES),
  },
  {
    title: 'host namespaces',
    check: (spec) => {
      const shared = (['hostNetwork', 'hostPID', 'hostIPC'] as const).filter((field) => spec[field] === true);
      return shared.length === 0 ? undefined : shared.map((field) => `${field}=true`).join(', ');
    },
  },
  { title: 'hostPath volumes', check: hostPaths },
  { title: 'hostPort', check: hostPorts },
  { title: 'probe or lifecycle host', since: 34, check: handlerHosts },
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
  { title: 'seccompProfile', check: seccomp },
  {
    title: 'forbidden sysctls',
    check: (spec, minor) => {
      const names = spec.securityContext?.sysctls?.map(({ name }) => name) ?? [];
      return names.filter((name) => !allows(SYSCTLS, name, minor)).join(', ') || undefined;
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
    since: 8,
    check: (spec, minor) =>
      isWindows(spec, minor)
        ? undefined
        : containersThat(
            spec,
            ({ securityContext }) => securityContext?.allowPrivilegeEscalation !== false,
            'must set securityContext.allowPrivilegeEscalation=false',
          ),
  },
  {
    title: 'unrestricted capabilities',
    since: 22,
    replaces: 'non-default capabilities',
    check: (spec, minor) => {
      if (isWindows(spec, minor)) return undefined;
      const keeps = ({ securityContext }: PodContainer) => !securityContext?.capabilities?.drop?.includes('ALL');
      const faults = [
        containersThat(spec, keeps, 'must set securityContext.capabilities.drop=["ALL"]'),
        addedCapabilities(spec, new Set(['NET_BIND_SERVICE'])),
      ];
      return faults.filter((fault) => fault !== undefined).join('; ') || undefined;
    },
  },
  { title: 'restricted volume types', replaces: 'hostPath volumes', check: volumeTypes },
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
    since: 23,
    check: (spec) => {
      const { who } = offenders(spec, ({ runAsUser }) => runAsUser === 0);
      return who === undefined ? undefined : `${who} must not set runAsUser=0`;
    },
  },
  {
    title: 'seccompProfile',
    since: 19,
    replaces: 'seccompProfile',
    check: (spec, minor) => {
      if (isWindows(spec, minor)) return undefined;
      const must = 'must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"';
      return seccomp(spec) ?? unlessSet(spec, (context) => !!context.seccompProfile?.type, must);
    },
  },
];

/**
 * Checks the spec and annotations of a pod or a template.
 * @param minor version of Kubernetes whose rules apply, such as 30 for v1.30. Default: the latest
 */
export function violationsOf(
  level: Level,
  spec: PodSpec,
  annotations: Annotations = {},
  minor = Number.POSITIVE_INFINITY,
): Violation[] {
  if (level === 'privileged') return [];
  const applies = ({ since = 0 }: Rule): boolean => since <= minor;
  const stricter = level === 'restricted' ? RESTRICTED.filter(applies) : [];
  const basic = BASELINE.filter((rule) => applies(rule) && !stricter.some(({ replaces }) => replaces === rule.title));
  return [...basic, ...stricter].flatMap(({ title, check }) => {
    const detail = check(spec, minor, annotations);
    return detail === undefined ? [] : [{ title, detail }];
  });
}
