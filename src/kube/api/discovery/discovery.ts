/**
 * Discovery of served resources, in the legacy form (one document per group version) and the aggregated one (one
 * document for all of `/api` or `/apis`). Immutable: create another when the kinds change.
 */

import { createHash } from 'node:crypto';
import type { GroupVersion } from '../object.js';
import { apiVersionOf } from '../object.js';
import type { KubeDocument } from './document.js';
import { jsonDocument } from './document.js';
import type { ServedKind, ServedSubresource } from './served-kind.js';
import { compareGroups, compareVersions, verbsOf } from './served-kind.js';

/** Resource in an APIResourceList. */
export interface ApiResource {
  /** `pods`, `pods/log`. */
  readonly name: string;
  /** Empty for a subresource. */
  readonly singularName: string;
  readonly namespaced: boolean;
  /** Group of the type in requests and responses, if it differs from the list's. */
  readonly group?: string;
  readonly version?: string;
  readonly kind: string;
  readonly verbs: readonly string[];
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  /** Changes with the version in which objects are stored, by which migrators know to rewrite them. */
  readonly storageVersionHash?: string;
}

/** Group version of another server, from its own discovery. */
export interface RemoteVersion extends GroupVersion {
  /** The server does not respond, so the resources are the last known ones. */
  readonly stale: boolean;
  readonly resources: readonly ApiResource[];
  /** URL of its OpenAPI v3 document, if it has one. */
  readonly openapi?: string;
}

interface VersionEntry {
  readonly version: string;
  readonly stale: boolean;
  readonly resources: ApiResource[];
}

export class Discovery {
  /** Versions by group, in discovery's order, with the preferred version first. */
  readonly #groups: ReadonlyMap<string, readonly VersionEntry[]>;
  readonly #made = new Map<string, KubeDocument>();

  /** @param kinds determines the order of resources within each version */
  constructor(kinds: readonly ServedKind[], remote: readonly RemoteVersion[] = []) {
    this.#groups = grouped(kinds, remote);
  }

  /** `/api`. @param address host:port for clients */
  coreVersions(address: string): KubeDocument {
    return this.#once(`/api ${address}`, () => ({
      kind: 'APIVersions',
      versions: (this.#groups.get('') ?? []).map((entry) => entry.version),
      serverAddressByClientCIDRs: [{ clientCIDR: '0.0.0.0/0', serverAddress: address }],
    })) as KubeDocument;
  }

  /** `/apis`. */
  groupList(): KubeDocument {
    const names = [...this.#groups.keys()].filter((name) => name !== '');
    return this.#once('/apis', () => ({
      kind: 'APIGroupList',
      apiVersion: 'v1',
      groups: names.map((name) => this.#group(name)),
    })) as KubeDocument;
  }

  /** `/apis/{group}`; undefined if the group is not served. */
  group(name: string): KubeDocument | undefined {
    if (name === '' || !this.#groups.has(name)) return undefined;
    return this.#once(`/apis/${name}`, () => ({ kind: 'APIGroup', apiVersion: 'v1', ...this.#group(name) }));
  }

  /** `/api/v1`, `/apis/{group}/{version}`; undefined if the version is not served. */
  resourceList(group: string, version: string): KubeDocument | undefined {
    const entry = this.#groups.get(group)?.find((v) => v.version === version);
    if (entry === undefined) return undefined;
    const groupVersion = apiVersionOf({ group, version });
    return this.#once(`list ${groupVersion}`, () => ({
      kind: 'APIResourceList',
      apiVersion: 'v1',
      groupVersion,
      resources: entry.resources,
    }));
  }

  /**
   * Returns an APIGroupDiscoveryList.
   * @param core `/api` rather than `/apis`
   * @param version version of apidiscovery.k8s.io
   */
  aggregated(core: boolean, version: 'v2' | 'v2beta1'): KubeDocument {
    const names = [...this.#groups.keys()].filter((name) => (name === '') === core);
    return this.#once(`aggregated ${core} ${version}`, () => ({
      kind: 'APIGroupDiscoveryList',
      apiVersion: `apidiscovery.k8s.io/${version}`,
      metadata: {},
      items: names.map((name) => this.#aggregatedGroup(name)),
    })) as KubeDocument;
  }

  #once(key: string, make: () => unknown): KubeDocument {
    let made = this.#made.get(key);
    if (made === undefined) this.#made.set(key, (made = jsonDocument(make())));
    return made;
  }

  #group(name: string): object {
    const versions = (this.#groups.get(name) ?? []).map(({ version }) => ({
      groupVersion: apiVersionOf({ group: name, version }),
      version,
    }));
    return { name, versions, preferredVersion: versions[0] };
  }

  #aggregatedGroup(name: string): object {
    const versions = (this.#groups.get(name) ?? []).map((entry) => ({
      version: entry.version,
      resources: aggregatedResources(entry.resources, { group: name, version: entry.version }),
      freshness: entry.stale ? 'Stale' : 'Current',
    }));
    return { metadata: name === '' ? {} : { name }, versions };
  }
}

function grouped(kinds: readonly ServedKind[], remote: readonly RemoteVersion[]): Map<string, VersionEntry[]> {
  const groups = new Map<string, VersionEntry[]>();
  const entryOf = ({ group, version }: GroupVersion, stale: boolean): VersionEntry => {
    const versions = groups.get(group) ?? [];
    groups.set(group, versions);
    let entry = versions.find((v) => v.version === version);
    if (entry === undefined) versions.push((entry = { version, stale, resources: [] }));
    return entry;
  };
  for (const kind of kinds) entryOf(kind, false).resources.push(...resourcesOf(kind));
  for (const version of remote) entryOf(version, version.stale).resources.push(...version.resources);
  for (const versions of groups.values()) versions.sort((a, b) => compareVersions(a.version, b.version));
  return new Map([...groups].sort(([a], [b]) => compareGroups(a, b)));
}

function resourcesOf(kind: ServedKind): ApiResource[] {
  const { shortNames, categories } = kind;
  return [
    {
      name: kind.plural,
      singularName: kind.singular,
      namespaced: kind.namespaced,
      kind: kind.kind,
      verbs: [...verbsOf(kind)].sort(),
      ...(shortNames === undefined ? {} : { shortNames }),
      ...(categories === undefined ? {} : { categories }),
      ...(verbsOf(kind).includes('watch') && { storageVersionHash: storageVersionHash(kind) }),
    },
    ...(kind.subresources ?? []).map((subresource) => subresourceOf(kind, subresource)),
  ];
}

function storageVersionHash(kind: ServedKind): string {
  const stored = kind.storedApiVersion ?? apiVersionOf(kind);
  const name = `${stored.includes('/') ? '' : '/'}${stored}/${kind.kind}`;
  return createHash('sha256').update(name).digest().toString('base64', 0, 8);
}

function subresourceOf(kind: ServedKind, { name, exchanges, verbs }: ServedSubresource): ApiResource {
  const foreign = exchanges !== undefined && (exchanges.group !== kind.group || exchanges.version !== kind.version);
  return {
    name: `${kind.plural}/${name}`,
    singularName: '',
    namespaced: kind.namespaced,
    ...(foreign ? { group: exchanges.group, version: exchanges.version } : {}),
    kind: exchanges?.kind ?? kind.kind,
    verbs: [...verbs].sort(),
  };
}

/** Nests subresources in their resources. */
function aggregatedResources(resources: readonly ApiResource[], of: GroupVersion): object[] {
  const found = new Map<string, { subresources?: object[] }>();
  for (const {
    name,
    singularName,
    namespaced,
    group,
    version,
    kind,
    verbs,
    storageVersionHash: _,
    ...names
  } of resources) {
    const [resource = name, subresource] = name.split('/', 2);
    const responseKind = { group: group ?? of.group, version: version ?? of.version, kind };
    if (subresource === undefined) {
      const scope = namespaced ? 'Namespaced' : 'Cluster';
      found.set(name, { resource, responseKind, scope, singularResource: singularName, verbs, ...names } as object);
    } else {
      const owner = found.get(resource);
      if (owner !== undefined) (owner.subresources ??= []).push({ subresource, responseKind, verbs });
    }
  }
  return [...found.values()];
}
