/** The objects that drawn requests are about: some of every kind, and those of as-node.yaml. */
import { join } from 'node:path';
import type { Loose } from '../../../../../src/kube/api/object.js';
import { furnishNodes } from '../as-node.js';
import { furnish } from '../play.js';
import type { Client } from '../servers.js';
import { MERGE } from '../servers.js';
import { readObjects } from '../subjects.js';
import { FOLDER } from '../variants.js';

export const NAMESPACE = 'differential';

export interface Resource {
  /** `/apis/apps/v1` */
  readonly base: string;
  readonly group: string;
  readonly plural: string;
  readonly isNamespaced: boolean;
  /** By subresource, and by '' for the resource itself. */
  readonly verbs: Record<string, readonly string[]>;
  /** As they were sent. */
  readonly objects: Loose[];
}

/** By `group/plural`. */
export type Scene = ReadonlyMap<string, Resource>;

export function pathOf({ base, plural }: Pick<Resource, 'base' | 'plural'>, namespace = '', ...rest: string[]): string {
  return [base, namespace && `namespaces/${namespace}`, plural, ...rest].filter(Boolean).join('/');
}

/** @throws Error if the server refuses the object */
export async function create(server: Client, path: string, object: Loose): Promise<Loose> {
  const { code, body } = await server.call('POST', path, object);
  if (code !== 201) throw new Error(`${path} refused ${object.metadata?.name}: ${body.message}`);
  return body;
}

async function resourceOf(server: Client, { apiVersion, kind }: Loose): Promise<Resource> {
  const base = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
  const all: Loose[] = (await server.call('GET', base)).body.resources;
  const { name: plural, namespaced } = all.find((each) => each.kind === kind && !each.name.includes('/'))!;
  const own = all.filter(({ name }) => name.split('/')[0] === plural).sort((a, b) => (a.name < b.name ? -1 : 1));
  const verbs = Object.fromEntries(own.map(({ name, verbs }) => [name.split('/')[1] ?? '', [...verbs].sort()]));
  return { base, group: apiVersion.replace(/\/?[^/]+$/, ''), plural, isNamespaced: namespaced, verbs, objects: [] };
}

export async function setScene(server: Client): Promise<Scene> {
  await furnish(server);
  const byKind = new Map<string, Resource>();
  const typeOf = ({ apiVersion, kind }: Loose) => `${apiVersion.replace(/[^/]+$/, '')}${kind}`;
  const add = async (object: Loose, namespace: string) => {
    const resource = byKind.get(typeOf(object)) ?? (await resourceOf(server, object));
    byKind.set(typeOf(object), resource);
    const { name, labels, annotations } = object.metadata;
    const metadata = { name, labels, annotations, namespace: resource.isNamespaced ? namespace : undefined };
    resource.objects.push(JSON.parse(JSON.stringify({ ...object, metadata })));
    return resource;
  };
  const own = readObjects(join(FOLDER, 'access', 'objects.yaml'));
  for (const object of [...own, ...readObjects(join(FOLDER, 'samples'))]) {
    if (!own.includes(object) && byKind.has(typeOf(object))) continue;
    const resource = await add(object, NAMESPACE);
    if (!resource.verbs['']!.includes('get')) continue;
    const path = pathOf(resource, resource.isNamespaced ? NAMESPACE : '');
    const { metadata } = await create(server, path, object);
    if (!own.includes(object) || object.status === undefined) continue;
    const { code, body } = await server.call('PATCH', `${path}/${metadata.name}/status`, object, MERGE);
    if (code !== 200) throw new Error(`${path} refused the status of ${metadata.name}: ${body.message}`);
  }
  for (const object of await furnishNodes(server)) await add(object, object.metadata.namespace);
  return new Map([...byKind.values()].map((resource) => [`${resource.group}/${resource.plural}`, resource]));
}
