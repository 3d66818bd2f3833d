import { getJson } from './call.js';
import { loginSignal } from './login.js';

/** Kind of objects that the server can list. */
export interface Kind {
  readonly group: string;
  readonly version: string;
  /** As in paths: `deployments`. */
  readonly plural: string;
  readonly name: string;
  readonly isNamespaced: boolean;
  readonly verbs: readonly string[];
  readonly canScale: boolean;
}

interface GroupList {
  readonly items?: readonly {
    readonly metadata: { readonly name?: string };
    readonly versions: readonly {
      readonly version: string;
      readonly resources?: readonly {
        readonly resource: string;
        readonly responseKind: { readonly kind: string };
        readonly scope: string;
        readonly verbs: readonly string[];
        readonly subresources?: readonly { readonly subresource: string }[];
      }[];
    }[];
  }[];
}

export const PODS: Kind = {
  group: '',
  version: 'v1',
  plural: 'pods',
  name: 'Pod',
  isNamespaced: true,
  verbs: ['get', 'list', 'watch', 'delete', 'update'],
  canScale: false,
};

export const kinds = loginSignal<readonly Kind[]>([PODS]);

const DISCOVERY = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';

export async function loadKinds(): Promise<void> {
  const lists = await Promise.all(['/api', '/apis'].map((path) => getJson<GroupList>(path, DISCOVERY)));
  kinds.value = lists.flatMap(({ items = [] }) =>
    items.flatMap(({ metadata: { name: group = '' }, versions }) => {
      const seen = new Set<string>();
      // The preferred version comes first.
      return versions.flatMap(({ version, resources = [] }) =>
        resources.flatMap(({ resource, responseKind, scope, verbs, subresources = [] }): Kind[] => {
          if (!verbs.includes('list') || seen.has(resource)) return [];
          seen.add(resource);
          const canScale = subresources.some(({ subresource }) => subresource === 'scale');
          const isNamespaced = scope === 'Namespaced';
          return [{ group, version, plural: resource, name: responseKind.kind, isNamespaced, verbs, canScale }];
        }),
      );
    }),
  );
}

/** Path of a list, or of one object. */
export function pathOf({ group, version, plural, isNamespaced }: Kind, namespace = '', name = ''): string {
  const api = group === '' ? `/api/${version}` : `/apis/${group}/${version}`;
  const space = isNamespaced && namespace !== '' ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  return `${api}${space}/${plural}${name === '' ? '' : `/${encodeURIComponent(name)}`}`;
}

/** Fields that the page knows of any object. */
export interface AnyObject {
  readonly metadata: { readonly uid?: string };
  readonly spec?: {
    readonly replicas?: number;
    readonly selector?: { readonly matchLabels?: Readonly<Record<string, string>> };
    readonly template?: object;
  };
}
