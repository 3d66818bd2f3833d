/** Objects that the pods of each node refer to, kept current by the watches of pods and volumes. */
import type { KubeObject } from '../../api/object.js';
import { claimsOf } from '../../api/pod-claims.js';
import type { CachedReader } from '../admission/cached-reader.js';
import { isMirror } from '../admission/pod.js';
import type { WatchedKind } from '../rest/watched-kind.js';
import { referencesIn } from './pod-references.js';

/** Longest wait for the first lists, in ms. Until they arrive, nodes are related to nothing. */
const SYNC_MS = 5000;

/** Counts of the links from keys to values: several pods of a node may refer to one Secret. */
class Links {
  readonly #counts = new Map<string, Map<string, number>>();

  /** Keeps the links of all objects of a kind. */
  follow(kind: WatchedKind, linksOf: (object: KubeObject) => Iterable<readonly [string, string]>): void {
    kind.onChange((object, old) => {
      for (const [key, value] of object === null ? [] : linksOf(object)) this.#count(key, value, 1);
      for (const [key, value] of old === null ? [] : linksOf(old)) this.#count(key, value, -1);
    });
  }

  has(key: string, value: string): boolean {
    return this.#counts.get(key)?.has(value) ?? false;
  }

  values(key: string): string[] {
    return [...(this.#counts.get(key)?.keys() ?? [])];
  }

  #count(key: string, value: string, change: number): void {
    const counts = this.#counts.get(key) ?? new Map<string, number>();
    const count = (counts.get(value) ?? 0) + change;
    if (count > 0) counts.set(value, count);
    else counts.delete(value);
    if (counts.size > 0) this.#counts.set(key, counts);
    else this.#counts.delete(key);
  }
}

export class NodeIndex {
  readonly #objects: Pick<CachedReader, 'watched'>;
  /** From `plural/namespace/name` to the nodes whose pods refer to that object. */
  readonly #nodes = new Links();
  /** From a volume, or a Secret that it needs, to its claim. A claim could name any volume, so the volume's word counts. */
  readonly #claims = new Links();
  #kinds: WatchedKind[] | undefined;

  constructor(objects: Pick<CachedReader, 'watched'>) {
    this.#objects = objects;
  }

  /** Whether a pod on the node needs the object. The first call starts the watches. */
  async isRelated(node: string, plural: string, namespace: string, name: string): Promise<boolean> {
    this.#kinds ??= [
      this.#follow('pods', this.#nodes, podLinks),
      this.#follow('persistentvolumes', this.#claims, volumeLinks),
    ];
    for (const kind of this.#kinds) if (!kind.synced) await kind.whenSynced(SYNC_MS);
    const key = `${plural}/${namespace}/${name}`;
    return this.#nodes.has(key, node) || this.#claims.values(key).some((claim) => this.#nodes.has(claim, node));
  }

  #follow(plural: string, links: Links, linksOf: Parameters<Links['follow']>[1]): WatchedKind {
    const kind = this.#objects.watched('', plural) as WatchedKind;
    links.follow(kind, linksOf);
    return kind;
  }
}

function* podLinks(pod: KubeObject): Generator<readonly [key: string, node: string]> {
  const { metadata, spec, status } = pod;
  if (!spec?.nodeName) return;
  const link = (plural: string, name = '') => [`${plural}/${metadata.namespace}/${name}`, spec.nodeName] as const;
  yield link('pods', metadata.name);
  // Mirror pods are created by the node itself, so they must not give it access to anything.
  if (isMirror(pod)) return;
  yield link('serviceaccounts', spec.serviceAccountName);
  for (const claim of claimsOf(pod)) yield link('persistentvolumeclaims', claim);
  for (const { plural, name } of referencesIn(spec)) yield link(plural, name);
  for (const { name, resourceClaimName } of spec.resourceClaims ?? []) {
    const made = status?.resourceClaimStatuses?.find((one: { name: string }) => one.name === name);
    yield link('resourceclaims', resourceClaimName ?? made?.resourceClaimName);
  }
  yield link('resourceclaims', status?.extendedResourceClaimStatus?.resourceClaimName);
}

function* volumeLinks({ metadata, spec }: KubeObject): Generator<readonly [key: string, claim: string]> {
  const { namespace = '', name = '' } = spec?.claimRef ?? {};
  if (name === '') return;
  const claim = `persistentvolumeclaims/${namespace}/${name}`;
  yield [`persistentvolumes//${metadata.name}`, claim];
  for (const one of referencesIn(spec)) yield [`${one.plural}/${one.namespace || namespace}/${one.name}`, claim];
}
