import { computed, effect, signal } from '@preact/signals';
import { Address } from '../state/address.js';
import { isVisible } from '../state/while-visible.js';
import { needsToken } from './call.js';
import type { Kind } from './kinds.js';
import { kinds, PODS, pathOf } from './kinds.js';
import { LiveTable } from './live-table.js';

export interface ObjectPlace {
  readonly namespace: string;
  readonly name: string;
}

/** `group/plural`, which does not change with versions. */
const kindId = signal('/pods');
/** '': all. */
export const namespace = signal('');
/** Null: the list is shown. */
export const chosen = signal<ObjectPlace | null>(null);

/** Null: the server's kinds are not known yet, or have no such. */
const known = computed(() => kinds.value.find((one) => idOf(one) === kindId.value) ?? null);
export const isKnown = computed(() => known.value !== null);
export const kind = computed(() => known.value ?? PODS);

export function idOf({ group, plural }: Kind): string {
  return `${group}/${plural}`;
}

/** `#apps/deployments/default/web` */
const address = new Address({
  hash: () => hashOf(kindId.peek(), chosen.peek()),
  enter(hash) {
    const [group = '', plural = '', space = '', name = ''] = hash.slice(1).split('/').map(decodeURIComponent);
    kindId.value = plural === '' ? idOf(PODS) : `${group}/${plural}`;
    chosen.value = name === '' ? null : { namespace: space, name };
  },
});

function hashOf(id: string, place: ObjectPlace | null): string {
  const parts = [...id.split('/'), ...(place === null ? [] : [place.namespace, place.name])];
  return `#${parts.map(encodeURIComponent).join('/')}`;
}

export function openKind(one: Kind): void {
  address.go(hashOf(idOf(one), null));
}

export function openObject(one: Kind, place: ObjectPlace): void {
  address.go(hashOf(idOf(one), place));
}

export function closeObject(): void {
  address.go(hashOf(kindId.value, null));
}

/** Pods are always followed, since the headline speaks of them. */
const pods = computed(() => new LiveTable(pathOf(PODS, namespace.value)));
export const podTable = pods;
export const table = computed(() =>
  idOf(kind.value) === idOf(PODS) ? pods.value : new LiveTable(pathOf(kind.value, namespace.value)),
);

/** Runs a table while somebody can see it. */
export function follow(live: () => LiveTable): () => void {
  return effect(() => {
    const one = live();
    if (!isVisible.value || needsToken.value) return;
    const end = new AbortController();
    void one.run(end.signal);
    return () => end.abort();
  });
}

export function followPlace(): void {
  address.follow();
  follow(() => pods.value);
  effect(() => {
    if (table.value === pods.value) return;
    return follow(() => table.value);
  });
}
