import type { KubeObject } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import type { Kind, Kinds } from '../kinds/kind.js';
import type { ObjectStore, Registry } from '../registry/index.js';
import type { Admission } from './admission.js';
import { ConvertingStore } from './converting-store.js';
import { GenericResource } from './generic-resource.js';
import { liveReader } from './live-reader.js';
import { ObjectView, storeSpecOf } from './object-view.js';
import type { Resource, Resources } from './resource.js';

export interface ResourcesOptions {
  readonly registry: Registry;
  /** Kinds that hooks may read. */
  readonly kinds: Kinds;
  readonly admission: Admission;
  /** ms since the epoch. Default Date.now. */
  readonly now?: () => number;
}

/** The store of a kind, and how its objects are shown. */
function storeOf(registry: Registry, kind: Kind): [ObjectStore, ObjectView] {
  const spec = storeSpecOf(kind);
  const store = registry.store(spec);
  if (kind.convert === undefined) return [store, new ObjectView(kind)];
  const own = apiVersionOf(kind);
  const converting = new ConvertingStore(store, kind.convert, own, spec.apiVersion);
  return [converting, new ObjectView({ ...kind, storedApiVersion: own })];
}

/** Opens the resources of all kinds over one registry, each at its first use. */
export function openResources(options: ResourcesOptions): Resources {
  const { registry, admission, now = Date.now } = options;
  const made = new WeakMap<Kind, Resource>();
  const resources: Resources = {
    of<T extends KubeObject>(kind: Kind<T>) {
      let resource = made.get(kind);
      if (resource === undefined) {
        const tools = { kind, admission, objects, now };
        resource = new GenericResource(tools, ...storeOf(registry, kind));
        made.set(kind, resource);
      }
      return resource as unknown as Resource<T>;
    },
  };
  const objects = liveReader(options.kinds, resources);
  return resources;
}
