/** Environment of a container, built anew for each start. Sources: core/v1 EnvVar, EnvFromSource. */
import { hostname } from 'node:os';
import { trimEnd } from '../../../base/util/text/trim-end.js';
import type { Container, EnvVar, Pod } from '../../api/api-types.js';
import type { ControllerContext, Gvr } from '../../kit/index.js';
import { CONFIG_MAPS, orNull, SECRETS, SERVICES } from '../../kit/index.js';

import { RuntimeError } from '../runtime/runtime.js';
import { ConfigObjects } from './config-objects.js';
import type { PodAddresses } from './downward.js';
import { fieldValue, resourceOf } from './downward.js';
import { serviceVariables } from './service-variables.js';

export interface EnvironmentRequest extends PodAddresses {
  readonly pod: Pod;
  readonly container: Container;
}

/** Variables that containers get from this process. All others are for keel alone. */
const FROM_MACHINE = ['PATH', 'HOME'];

/** @throws RuntimeError CreateContainerConfigError: `configmap "x" not found`, `couldn't find key k in ConfigMap ns/x` */
export async function environmentOf(
  request: EnvironmentRequest,
  context: ControllerContext,
): Promise<Record<string, string>> {
  const { pod } = request;
  const base: Record<string, string> = { HOSTNAME: pod.spec.hostNetwork ? hostname() : hostnameOf(pod) };
  for (const name of FROM_MACHINE) if (process.env[name] !== undefined) base[name] = process.env[name];
  const services = await servicesOf(pod, context).catch(throwConfigError);
  return { ...base, ...services, ...(await ownVariables(request, context, services)) };
}

function throwConfigError(err: unknown): never {
  throw new RuntimeError('CreateContainerConfigError', (err as Error).message);
}

/** Variables that the container's spec names. @throws RuntimeError as `environmentOf` */
export async function ownVariables(
  request: EnvironmentRequest,
  context: ControllerContext,
  services: Readonly<Record<string, string>> = {},
): Promise<Record<string, string>> {
  try {
    const own: Record<string, string> = Object.create(null);
    await addAll(own, request, context);
    const known: Record<string, string> = Object.assign(Object.create(null), services, own);
    let chars = 0;
    for (const variable of request.container.env ?? []) {
      const value = await variableValue(variable, request, context, known);
      if (value !== undefined) own[variable.name] = known[variable.name] = value;
      chars = bounded(chars + (value?.length ?? 0));
    }
    return own;
  } catch (err) {
    throwConfigError(err);
  }
}

/**
 * Replaces `$(VAR)` by the variable's value, and `$$` by a dollar. Unknown variables stay as they are.
 * @throws RuntimeError if the text grows too long
 */
export function expand(text: string, env: Readonly<Record<string, string>>): string {
  let chars = text.length;
  return text.replace(/\$(?:\$|\(([^)]*)(\)|$))/g, (whole, name: string | undefined, end: string) => {
    if (name === undefined) return '$';
    if (end === '') return whole.replaceAll('$$', '$');
    const value = Object.hasOwn(env, name) ? (env[name] as string) : whole;
    chars = bounded(chars + value.length);
    return value;
  });
}

/** Returns the variables whose values stand in the spec itself. */
export function variablesOf({ env = [] }: Container): ReadonlyMap<string, string> {
  return new Map(env.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value] as const])));
}

/** Expands the words of a command. @throws RuntimeError if they grow too long together */
export function expandAll(words: readonly string[], env: Readonly<Record<string, string>>): string[] {
  let chars = 0;
  return words.map((word) => {
    const text = expand(word, env);
    chars = bounded(chars + text.length);
    return text;
  });
}

/** More than Linux passes to a program. Each variable can double the one before it. */
const CHARS_MAX = 8 * 1024 * 1024;

function bounded(chars: number): number {
  if (chars <= CHARS_MAX) return chars;
  throw new RuntimeError('CreateContainerConfigError', `the variables expand to more than ${CHARS_MAX} characters`);
}

export function hostnameOf(pod: Pod): string {
  return pod.spec.hostname || trimEnd((pod.metadata.name ?? '').slice(0, 63), '-.');
}

/** Variables for the Services of the pod's namespace, unless it wants none, and for the API server in any case. */
async function servicesOf(pod: Pod, { informers, client }: ControllerContext): Promise<Record<string, string>> {
  const services = informers.of(SERVICES);
  await services.whenSynced();
  const { namespace = '' } = pod.metadata;
  const links: boolean = pod.spec.enableServiceLinks ?? true;
  const api =
    services.get('default', 'kubernetes') ?? (await orNull(client.resource(SERVICES).get('default', 'kubernetes')));
  const variables: Record<string, string> = {};
  for (const service of links ? services.list(namespace) : []) Object.assign(variables, serviceVariables(service));
  return api === null ? variables : { ...variables, ...serviceVariables(api) };
}

async function addAll(
  into: Record<string, string>,
  { pod, container }: EnvironmentRequest,
  context: ControllerContext,
): Promise<void> {
  const { namespace = '' } = pod.metadata;
  for (const { prefix = '', configMapRef, secretRef } of container.envFrom ?? []) {
    const kind = configMapRef ? CONFIG_MAPS : SECRETS;
    const found = await ConfigObjects.of(context).get(kind, namespace, configMapRef ?? secretRef ?? {});
    for (const [key, text] of Object.entries(found?.data ?? {})) into[prefix + key] = decoded(kind, text);
  }
}

/** @returns undefined if the source is missing, but optional */
async function variableValue(
  { name: variable, value = '', valueFrom }: EnvVar,
  { pod, container, podIp, hostIp }: EnvironmentRequest,
  context: ControllerContext,
  known: Readonly<Record<string, string>>,
): Promise<string | undefined> {
  if (!valueFrom) return expand(value, known);
  const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef } = valueFrom;
  if (fieldRef) return fieldValue(pod, fieldRef.fieldPath, { podIp, hostIp });
  if (resourceFieldRef) return resourceOf(pod, container, resourceFieldRef, context);
  const ref = configMapKeyRef ?? secretKeyRef;
  if (!ref) throw new Error(`environment variable ${variable}: unsupported source`);
  const { name, key, optional = false } = ref;
  const { namespace = '' } = pod.metadata;
  const kind = configMapKeyRef ? CONFIG_MAPS : SECRETS;
  const data = (await ConfigObjects.of(context).get(kind, namespace, ref))?.data ?? {};
  if (Object.hasOwn(data, key)) return decoded(kind, data[key] as string);
  if (optional) return undefined;
  throw new Error(`couldn't find key ${key} in ${configMapKeyRef ? 'ConfigMap' : 'Secret'} ${namespace}/${name}`);
}

function decoded(kind: Gvr, text: string): string {
  return kind === SECRETS ? Buffer.from(text, 'base64').toString() : text;
}
