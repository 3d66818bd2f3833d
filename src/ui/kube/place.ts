import type { ReadonlySignal } from '@preact/signals';
import { computed, effect, signal } from '@preact/signals';
import { Address } from '../state/address.js';
import { isVisible } from '../state/while-visible.js';
import { edit } from './edit.js';
import type { Kind } from './kinds.js';
import { kinds, PODS, pathOf } from './kinds.js';
import { LiveTable } from './live-table.js';
import { login } from './login.js';
import { recoveries } from './server-state.js';

/** The name of a namespace, as a pattern of an input. */
export const NAMESPACE = '[a-z0-9]([a-z0-9\\-]*[a-z0-9])?';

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

/** `#apps/deployments/default/web`, and `?namespace=default` after it if the lists show one namespace. */
const address = new Address({
  hash: () => hashOf(kindId.peek(), chosen.peek()),
  enter(hash) {
    const [path = '', query] = hash.slice(1).split('?');
    const [group = '', plural = '', space = '', name = ''] = path.split('/').map(decoded);
    const listed = new URLSearchParams(query).get('namespace') ?? '';
    edit.value = null;
    kindId.value = plural === '' ? idOf(PODS) : `${group}/${plural}`;
    chosen.value = name === '' ? null : { namespace: space, name };
    showNamespace(new RegExp(`^${NAMESPACE}$`).test(listed) ? listed : '');
  },
});

/** The open object follows its row, so a list of one namespace is that of the object. */
function showNamespace(name: string): void {
  namespace.value = name && (chosen.peek()?.namespace || name);
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function hashOf(id: string, place: ObjectPlace | null, listed = namespace.peek()): string {
  const parts = [...id.split('/'), ...(place === null ? [] : [place.namespace, place.name])];
  return `#${parts.map(encodeURIComponent).join('/')}${listed === '' ? '' : `?namespace=${listed}`}`;
}

function rewriteAddress(): void {
  history.replaceState(null, '', hashOf(kindId.peek(), chosen.peek()));
}

/** Returns to the list of all pods, and drops the edit without asking. */
export function forgetPlace(): void {
  edit.value = null;
  kindId.value = idOf(PODS);
  chosen.value = null;
  namespace.value = '';
  rewriteAddress();
}

/** Shows this namespace, unless the address names one. */
export function suggestNamespace(name: string): void {
  showNamespace(namespace.peek() || name);
  rewriteAddress();
}

/** @param name empty for all namespaces */
export function openNamespace(name: string): void {
  address.go(hashOf(kindId.value, null, name));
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

/** Makes a table that is replaced only when its path or the login changes. A new table would lose its rows, and with them the list's place. */
function tableAt(path: ReadonlySignal<string>): ReadonlySignal<LiveTable> {
  return computed(() => {
    void login.value;
    return new LiveTable(path.value);
  });
}

/** Pods are always followed, since the headline speaks of them. */
export const podTable = tableAt(computed(() => pathOf(PODS, namespace.value)));
const kindTable = tableAt(computed(() => pathOf(kind.value, namespace.value)));
export const table = computed(() => (idOf(kind.value) === idOf(PODS) ? podTable : kindTable).value);

/** Runs a table while somebody can see it. */
export function follow(live: () => LiveTable): () => void {
  return effect(() => {
    const one = live();
    void recoveries.value;
    if (!isVisible.value || login.value === null) return;
    const end = new AbortController();
    void one.run(end.signal);
    return () => end.abort();
  });
}

export function followPlace(): void {
  address.follow();
  follow(() => podTable.value);
  effect(() => {
    if (table.value === podTable.value) return;
    return follow(() => table.value);
  });
}
