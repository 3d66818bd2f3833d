/** Decides which Secrets a pod may name. Source: Kubernetes' admission plug-in ServiceAccount. */

import { parseBool } from '../../../base/go/strconv.js';
import type { Container, PodSpec, ServiceAccount } from '../../api/api-types.js';
import { referencesIn } from '../authz/pod-references.js';

const ENFORCE = 'kubernetes.io/enforce-mountable-secrets';

/** The parts of a spec that an account's lists apply to. */
export type SecretUsers = Partial<
  Pick<PodSpec, 'volumes' | 'initContainers' | 'containers' | 'ephemeralContainers' | 'imagePullSecrets'>
>;

/** A Secret's name, and the words for the place where a pod names it. */
type Use = readonly [secret: string | undefined, place: string];

/** Returns why the account forbids the spec, if it does. As in Kubernetes, projected volumes are not limited. */
export function unlistedSecret(spec: SecretUsers, account: ServiceAccount): string | undefined {
  const { metadata, secrets = [], imagePullSecrets = [] } = account;
  if (parseBool(metadata.annotations?.[ENFORCE] ?? '') !== true) return undefined;
  const unlisted = (uses: Use[], listed: readonly { name?: string }[], what: string): string | undefined => {
    const [secret = '', place] = uses.find(([used]) => !listed.some(({ name }) => name === used)) ?? [];
    const why = `service account ${metadata.name} does not reference that ${what}`;
    return place && `${place}="${secret}" is not allowed because ${why}`;
  };
  const pulled = (spec.imagePullSecrets ?? []).map(({ name }, i): Use => [name, `imagePullSecrets[${i}].name`]);
  return unlisted([...mounted(spec)], secrets, 'secret') ?? unlisted(pulled, imagePullSecrets, 'imagePullSecret');
}

function* mounted(spec: SecretUsers): Generator<Use> {
  for (const { secret } of spec.volumes ?? []) if (secret) yield [secret.secretName, 'volume with secret.secretName'];
  yield* inVariables('init container', spec.initContainers);
  yield* inVariables('container', spec.containers);
  yield* inVariables('ephemeral container', spec.ephemeralContainers);
}

function* inVariables(role: string, containers: readonly Pick<Container, 'name' | 'env' | 'envFrom'>[] = []) {
  for (const { name, env = [], envFrom = [] } of containers) {
    const use = (secret: { name?: string }, how: string): Use => [
      secret.name,
      `${role} ${name} with ${how} referencing secret.secretName`,
    ];
    for (const one of env) if (one.valueFrom?.secretKeyRef) yield use(one.valueFrom.secretKeyRef, `envVar ${one.name}`);
    for (const { secretRef } of envFrom) if (secretRef) yield use(secretRef, 'envFrom');
  }
}

/** Returns why a mirror pod may not have this spec. No account limits such a pod, so it gets no credentials at all. */
export function credentialOfMirror(spec: PodSpec): string | undefined {
  if (spec.serviceAccountName) return 'a mirror pod may not reference service accounts';
  if ([...referencesIn(spec)].some(({ plural }) => plural === 'secrets')) {
    return 'a mirror pod may not reference secrets';
  }
  const hasToken = spec.volumes?.some(({ projected }) => projected?.sources?.some((one) => one.serviceAccountToken));
  return hasToken ? 'a mirror pod may not use ServiceAccountToken volume projections' : undefined;
}
