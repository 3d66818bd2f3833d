/** User of a container and what it may do. Sources: core/v1 SecurityContext, PodSecurityContext. */
import { spawnSync } from 'node:child_process';
import type { Container, Pod } from '../../api/api-types.js';
import { checkNonRoot } from '../checks/non-root.js';
import { RuntimeError } from '../runtime/runtime.js';

export interface User {
  /** Absent, as the group, if they are this process's. */
  readonly uid?: number;
  readonly gid?: number;
  /** Supplementary groups. */
  readonly groups?: readonly number[];
  /** Most capabilities that it can have, as changes for setpriv(1): `-all,+chown`. Absent: all. */
  readonly capabilities?: string;
  /** Programs give it no rights that it lacks, whatever their files say. */
  readonly isConfined?: boolean;
}

/** Capabilities that container runtimes leave to root. */
const USUAL =
  '-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap';

/**
 * @param self this process's user and group
 * @param limits whether it can have fewer rights than its user, see canLimit
 * @throws RuntimeError CreateContainerConfigError if this process cannot run the container so
 */
export function userOf(
  pod: Pod,
  container: Container,
  self: Required<Pick<User, 'uid' | 'gid'>>,
  limits: boolean,
): User {
  const settings = { ...pod.spec.securityContext, ...container.securityContext };
  const { runAsUser = self.uid, runAsGroup } = settings;
  const gid: number = runAsGroup ?? (runAsUser === self.uid ? self.gid : 0);
  checkNonRoot(pod, container, self.uid);
  const isOther = runAsUser !== self.uid || gid !== self.gid;
  if (isOther && self.uid !== 0) {
    const field = runAsUser === self.uid ? `runAsGroup: ${gid}` : `runAsUser: ${runAsUser}`;
    throw new RuntimeError(
      'CreateContainerConfigError',
      `securityContext.${field} needs a keel kube that root has started; this one runs as user ${self.uid}`,
    );
  }
  const groups = self.uid === 0 ? groupsOf(pod) : [];
  return {
    ...(isOther ? { uid: runAsUser, gid } : {}),
    ...(groups.length > 0 ? { groups } : {}),
    ...(limits ? limitsOf(container) : {}),
  };
}

function groupsOf({ spec }: Pod): number[] {
  const { fsGroup, supplementalGroups = [] } = spec.securityContext ?? {};
  return [...(fsGroup === undefined ? [] : [fsGroup]), ...supplementalGroups];
}

function limitsOf({ securityContext = {} }: Container): User {
  const { privileged, capabilities = {}, allowPrivilegeEscalation } = securityContext;
  if (privileged === true) return {};
  const [added = [], dropped = []] = [capabilities.add, capabilities.drop].map((names = []) =>
    names.map((name) => name.toLowerCase().replace(/^cap_/, '')),
  );
  const usual = dropped.includes('all') ? '-all' : added.includes('all') ? '+all' : USUAL;
  const changes = [...added.map((name) => `+${name}`), ...dropped.map((name) => `-${name}`)];
  return {
    capabilities: [usual, ...changes.filter((change) => !change.endsWith('all'))].join(','),
    isConfined: allowPrivilegeEscalation === false,
  };
}

/** Prefix of a command that runs it as the user. */
export function setprivArgs({ uid, gid, groups, capabilities, isConfined }: User): string[] {
  const isOther = uid !== undefined || gid !== undefined;
  const options = [
    ...(groups !== undefined ? [`--groups=${groups.join(',')}`] : isOther ? ['--clear-groups'] : []),
    ...(uid === undefined ? [] : [`--reuid=${uid}`]),
    ...(isOther ? [`--regid=${gid ?? 0}`] : []),
    ...(capabilities === undefined ? [] : [`--bounding-set=${capabilities}`]),
    ...(isConfined === true ? ['--no-new-privs'] : []),
  ];
  return options.length === 0 ? [] : ['setpriv', ...options, '--'];
}

/** Whether the tools of this machine can take capabilities away: setpriv of util-linux can. */
export function canLimit(): boolean {
  return spawnSync('setpriv', [`--bounding-set=${USUAL}`, '--no-new-privs', 'true'], { stdio: 'ignore' }).status === 0;
}
