/** Resources that a server offers, each in the preferred version of its group. */
import { parseApiVersion } from '../api/object.js';
import type { ApiClient, Gvr } from './api.js';

export interface ServedResource {
  readonly gvr: Gvr;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly verbs: readonly string[];
}

export interface DiscoveredResources {
  readonly resources: readonly ServedResource[];
  /** `<group version>: <error>` of each that did not answer. Its resources are missing. */
  readonly failures: readonly string[];
}

interface GroupList {
  readonly groups?: readonly {
    readonly versions: readonly { readonly groupVersion: string }[];
    readonly preferredVersion?: { readonly groupVersion: string };
  }[];
}

interface ResourceList {
  readonly resources?: readonly {
    readonly name: string;
    readonly kind: string;
    readonly namespaced: boolean;
    readonly verbs: readonly string[];
  }[];
}

/** Returns the server's message as an error, or the status if there is none. */
function refusalOf(path: string, { status, body }: { status: number; body: unknown }): Error {
  const message = (body as { message?: unknown } | null)?.message;
  return new Error(typeof message === 'string' ? message : `GET ${path}: status ${status}`);
}

/** @throws if the server does not answer or does not have the resource */
export async function isNamespaced(client: ApiClient, { group, version, plural }: Gvr): Promise<boolean> {
  const path = group === '' ? `/api/${version}` : `/apis/${group}/${version}`;
  const answer = await client.raw('GET', path);
  if (answer.status !== 200) throw refusalOf(path, answer);
  const resource = (answer.body as ResourceList).resources?.find(({ name }) => name === plural);
  if (resource === undefined) throw new Error(`the server has no resource ${plural} in ${path}`);
  return resource.namespaced;
}

/**
 * Finds the resource of a kind, in the first version of its group that has it; the preferred version comes first.
 * @returns undefined if the server does not have the kind
 * @throws if the server does not answer
 */
export async function discoverKind(
  client: ApiClient,
  group: string,
  kind: string,
): Promise<(ServedResource & { readonly subresources: readonly string[] }) | undefined> {
  for (const groupVersion of await versionsOf(client, group)) {
    const path = groupVersion === 'v1' ? '/api/v1' : `/apis/${groupVersion}`;
    const answer = await client.raw('GET', path);
    if (answer.status === 404) continue;
    if (answer.status !== 200) throw refusalOf(path, answer);
    const { resources = [] } = answer.body as ResourceList;
    const found = resources.find((one) => one.kind === kind && !one.name.includes('/'));
    if (found === undefined) continue;
    const { name: plural, namespaced, verbs } = found;
    const below = resources.filter((one) => one.name.startsWith(`${plural}/`));
    const subresources = below.map((one) => one.name.slice(plural.length + 1));
    return { gvr: { ...parseApiVersion(groupVersion), plural }, kind, namespaced, verbs, subresources };
  }
  return undefined;
}

/** Lists the versions of a group, the preferred one first; none if the server does not have it. */
export async function versionsOf(client: ApiClient, group: string): Promise<readonly string[]> {
  if (group === '') return ['v1'];
  const path = `/apis/${group}`;
  const answer = await client.raw('GET', path);
  if (answer.status === 404) return [];
  if (answer.status !== 200) throw refusalOf(path, answer);
  const { versions = [], preferredVersion } = answer.body as NonNullable<GroupList['groups']>[number];
  const all = versions.map(({ groupVersion }) => groupVersion);
  const first = preferredVersion?.groupVersion;
  return first === undefined ? all : [first, ...all.filter((one) => one !== first)];
}

/** @throws if the list of groups cannot be read */
export async function discoverResources(client: ApiClient): Promise<DiscoveredResources> {
  const groups = await client.raw('GET', '/apis');
  if (groups.status !== 200) throw new Error(`GET /apis: status ${groups.status}`);
  const failures: string[] = [];
  const found = new Map<string, ServedResource>();
  const read = async (groupVersion: string): Promise<void> => {
    const path = groupVersion === 'v1' ? '/api/v1' : `/apis/${groupVersion}`;
    try {
      const { status, body } = await client.raw('GET', path);
      if (status !== 200) throw new Error(`status ${status}`);
      const { group, version } = parseApiVersion(groupVersion);
      for (const { name, kind, namespaced, verbs } of (body as ResourceList).resources ?? []) {
        const at = `${group}/${name}`;
        if (name.includes('/') || found.has(at)) continue;
        found.set(at, { gvr: { group, version, plural: name }, kind, namespaced, verbs });
      }
    } catch (err) {
      failures.push(`${groupVersion}: ${(err as Error).message}`);
    }
  };
  const preferred: string[] = ['v1'];
  const others: string[] = [];
  for (const { versions, preferredVersion } of (groups.body as GroupList).groups ?? []) {
    const first = preferredVersion?.groupVersion ?? versions[0]?.groupVersion;
    if (first !== undefined) preferred.push(first);
    for (const { groupVersion } of versions) if (groupVersion !== first) others.push(groupVersion);
  }
  await Promise.all(preferred.map(read));
  // In sequence: a resource in several of these versions is taken from the first.
  for (const groupVersion of others) await read(groupVersion);
  return { resources: [...found.values()], failures };
}
