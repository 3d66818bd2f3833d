/**
 * Records in the store which Service holds which cluster address or node port. Each record is one object, made by an
 * atomic create, so that no two Services get the same one, even from different API servers.
 */
import { ApiError } from '../../../../api/api-error.js';
import type { ParentReference } from '../../../../api/api-types.js';
import type { KubeObject } from '../../../../api/object.js';
import { timeText } from '../../../../api/time-text.js';
import type { ObjectStore, Registry } from '../../../registry/object-store.js';

/** Service that holds an address or port. */
export interface Holder {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export interface Allocation {
  /** `10.96.0.1`, `30080` */
  readonly item: string;
  /** Null if the record is for something else than a Service, or cannot be read. */
  readonly holder: Holder | null;
  /** Whether the API servers manage the record. Other controllers and administrators create IPAddresses too. */
  readonly isOurs: boolean;
  /** RFC 3339. */
  readonly since: string;
  readonly resourceVersion: string;
}

/** Range of addresses or ports that only one Service each can hold. */
export interface Allocator {
  /**
   * @param dryRun checks without claiming
   * @returns false if the item is held, even by the same holder
   */
  claim(item: string, holder: Holder, dryRun?: boolean): Promise<boolean>;
  /** Has no effect if another Service holds the item. */
  release(item: string, holder: Holder): Promise<void>;
  /** Removes a listed record. @returns false if it has been changed, replaced or removed since */
  remove(record: Allocation): Promise<boolean>;
  list(): Promise<Allocation[]>;
}

const UID_ANNOTATION = 'keel/service-uid';
const MANAGED_BY = 'ipaddress.kubernetes.io/managed-by';
const MANAGER = 'ipallocator.k8s.io';

/** @param now ms since the epoch */
function storedAllocator(store: ObjectStore, apiVersion: string, kind: string, now: () => number): Allocator {
  async function removeIf(item: string, holds: (record: KubeObject) => boolean): Promise<boolean> {
    let isMeant = false;
    try {
      await store.update('', item, (current) => {
        isMeant = holds(current!);
        return isMeant ? { remove: true } : { unchanged: true };
      });
      return isMeant;
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'NotFound') return false;
      throw error;
    }
  }
  return {
    async claim(item, { namespace, name, uid }, dryRun = false) {
      const metadata = {
        name: item,
        uid: globalThis.crypto.randomUUID(),
        creationTimestamp: timeText(now()),
        labels: { [MANAGED_BY]: MANAGER },
        annotations: { [UID_ANNOTATION]: uid },
      };
      const spec = { parentRef: { resource: 'services', namespace, name } };
      try {
        await store.create('', item, { apiVersion, kind, metadata, spec }, { dryRun });
        return true;
      } catch (error) {
        if (error instanceof ApiError && error.reason === 'AlreadyExists') return false;
        throw error;
      }
    },
    async release(item, holder) {
      await removeIf(item, (record) => sameHolder(holderIn(record), holder));
    },
    remove: ({ item, resourceVersion }) =>
      removeIf(item, ({ metadata }) => metadata.resourceVersion === resourceVersion),
    async list() {
      const { items } = await store.list({ namespace: '', placeholders: true });
      return items.map((record) => {
        const { name = '', labels, creationTimestamp, resourceVersion = '' } = record.metadata;
        const isOurs = labels?.[MANAGED_BY] === MANAGER;
        return { item: name, holder: holderIn(record), isOurs, since: creationTimestamp ?? '', resourceVersion };
      });
    },
  };
}

function holderIn({ metadata, spec }: KubeObject): Holder | null {
  const { group = '', resource, namespace = '', name = '' }: Partial<ParentReference> = spec?.parentRef ?? {};
  if (group !== '' || resource !== 'services') return null;
  return { namespace, name, uid: metadata.annotations?.[UID_ANNOTATION] ?? '' };
}

/** Whether both are the same Service. Records of other writers have no uid and are compared by name. */
export function sameHolder(a: Holder | null, b: Holder): boolean {
  if (a === null) return false;
  return a.namespace === b.namespace && a.name === b.name && (a.uid === b.uid || a.uid === '' || b.uid === '');
}

/** Allocators of cluster addresses and node ports. */
export interface ServiceAllocators {
  readonly addresses: Allocator;
  readonly ports: Allocator;
}

/** Addresses are stored as IPAddress objects, which the API serves; ports in a prefix of their own. */
export function storedAllocators(registry: Registry, now: () => number = Date.now): ServiceAllocators {
  const group = 'networking.k8s.io';
  const allocator = (dir: string, kind: string, plural: string) => {
    const apiVersion = `${group}/v1`;
    const store = registry.store({ dir, apiVersion, kind, group, plural, namespaced: false });
    return storedAllocator(store, apiVersion, kind, now);
  };
  return {
    addresses: allocator('ipaddresses', 'IPAddress', 'ipaddresses'),
    ports: allocator('ranges/servicenodeports', 'NodePort', 'nodeports'),
  };
}
