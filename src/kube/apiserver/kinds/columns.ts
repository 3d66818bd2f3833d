/** Columns of Tables, each with its cells. */
import { ageSince } from '../../api/age.js';
import type { LabelSelector, PodTemplateSpec } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import { labelSelectorCell } from '../../api/selectors/label-selector.js';
import type { TableCell as Cell, TableColumn as Column } from '../../api/table.js';

export const NONE = '<none>';
export const UNKNOWN = '<unknown>';
export const UNSET = '<unset>';

/** Column with its cells. Without `cell` the kind computes the whole row. */
export interface CellColumn<T extends KubeObject> extends Column {
  /** @param now ms since the epoch */
  readonly cell?: (object: T, now: number) => Cell;
}
type CellOf<T> = (object: T, now: number) => Cell;

function column<T extends KubeObject>(
  type: Column['type'],
  name: string,
  description: string,
  cell?: CellOf<T>,
): CellColumn<T> {
  return { name, type, description, ...(cell === undefined ? {} : { cell }) };
}

export function text<T extends KubeObject>(name: string, description: string, cell?: CellOf<T>): CellColumn<T> {
  return column('string', name, description, cell);
}
export function integer<T extends KubeObject>(name: string, description: string, cell: CellOf<T>): CellColumn<T> {
  return column('integer', name, description, cell);
}
export function flag<T extends KubeObject>(name: string, description: string, cell: CellOf<T>): CellColumn<T> {
  return column('boolean', name, description, cell);
}
/** Copies a column so that only `-o wide` shows it. */
export function wide<T extends KubeObject>(column: CellColumn<T>): CellColumn<T> {
  return { ...column, priority: 1 };
}

export function nameOf(object: KubeObject): string {
  return object.metadata.name ?? '';
}
export function age(object: KubeObject, now: number): string {
  return ageSince(object.metadata.creationTimestamp, now);
}

export const NAME: CellColumn<KubeObject> = {
  name: 'Name',
  type: 'string',
  format: 'name',
  description: 'Name, unique in its scope.',
  cell: nameOf,
};
export const AGE = text('Age', 'Time since the object was created.', age);
export const CREATED_AT = column(
  'date',
  'Created At',
  'When the object was created.',
  (object) => object.metadata.creationTimestamp ?? null,
);

/** Name, with a mark if an annotation makes the object the default of its kind. */
export function nameOrDefault(...annotations: readonly string[]): CellColumn<KubeObject> {
  const isDefault = ({ metadata }: KubeObject) => annotations.some((name) => metadata.annotations?.[name] === 'true');
  return { ...NAME, cell: (object) => `${nameOf(object)}${isDefault(object) ? ' (default)' : ''}` };
}

/** `a=b,c=d`, sorted; `<none>` for an empty map. */
export function labelsText(labels: Readonly<Record<string, string>> | undefined): string {
  const parts = Object.entries(labels ?? {}).map(([key, value]) => `${key}=${value}`);
  return parts.length === 0 ? NONE : parts.sort().join(',');
}

/** Columns for the containers of a pod template. */
export function containerColumns<T extends KubeObject>(
  template: (object: T) => PodTemplateSpec | undefined,
): CellColumn<T>[] {
  const join = (field: 'name' | 'image') => (object: T) =>
    (template(object)?.spec.containers ?? []).map((container) => container[field] ?? '').join(',');
  return [
    text('Containers', 'Names of the containers of a pod.', join('name')),
    text('Images', 'Images of the containers of a pod.', join('image')),
  ];
}

interface Templated extends KubeObject {
  spec: { readonly template?: PodTemplateSpec };
}
interface WithSelector extends KubeObject {
  spec: { readonly selector?: LabelSelector };
}
export const WORKLOAD_COLUMNS = containerColumns<Templated>(({ spec }) => spec.template).map(wide);

export function selectorColumn<T extends KubeObject>(cell: (object: T) => string): CellColumn<T> {
  return wide(text('Selector', 'Which pods belong to it.', cell));
}
export const SELECTOR = selectorColumn<WithSelector>(({ spec }) => labelSelectorCell(spec.selector));

/** Joins the first `most` texts and counts the rest. `<none>` for an empty list. */
export function cutList(texts: readonly string[], most: number, none = NONE): string {
  if (texts.length === 0) return none;
  const shown = texts.slice(0, most).join(',');
  return texts.length > most ? `${shown} + ${texts.length - most} more...` : shown;
}
