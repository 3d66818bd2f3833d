/** Tables (meta.k8s.io/v1), which `kubectl get` prints. */
import { ageSince } from './age.js';
import { badRequest } from './api-error.js';
import type { KubeObject, ListMeta } from './object.js';

/** Column of a Table. */
export interface TableColumn {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'boolean' | 'number' | 'date';
  /** `name` for the first column. */
  readonly format?: string;
  readonly description?: string;
  /** 1 is only shown by `-o wide`. Default 0. */
  readonly priority?: number;
}
export type TableCell = string | number | bigint | boolean | null;
export interface TableRowCondition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
}

/** Part of a Kind that Tables use. Without columns a Table has Name and Age. */
export interface TableSource {
  readonly columns?: readonly TableColumn[];
  cells?(object: KubeObject, now: number): TableCell[];
  rowConditions?(object: KubeObject): readonly TableRowCondition[];
}

/** Object in each row: only its metadata, all of it, or none. */
export type IncludeObject = 'None' | 'Metadata' | 'Object';

export interface TableRow {
  cells: TableCell[];
  conditions?: readonly TableRowCondition[];
  object?: unknown;
}

export interface Table {
  kind: 'Table';
  apiVersion: 'meta.k8s.io/v1';
  metadata: Partial<ListMeta>;
  columnDefinitions: { name: string; type: string; format: string; description: string; priority: number }[];
  rows: TableRow[];
}

const NAME_DESCRIPTION =
  'Name must be unique within its scope. It identifies the object and cannot be changed once it is created.';
const AGE_DESCRIPTION = 'How long ago the server created the object, by its own clock.';

export const NAME_COLUMN: TableColumn = {
  name: 'Name',
  type: 'string',
  format: 'name',
  description: NAME_DESCRIPTION,
};
export const AGE_COLUMN: TableColumn = { name: 'Age', type: 'string', description: AGE_DESCRIPTION };

/** Parses the query's includeObject. Default Metadata. @throws ApiError 400 */
export function parseIncludeObject(text: string | null | undefined): IncludeObject {
  if (text === null || text === undefined || text === '') return 'Metadata';
  if (text === 'None' || text === 'Metadata' || text === 'Object') return text;
  throw badRequest(`unrecognized includeObject value: "${text}"`);
}

/**
 * @param objects objects of one kind
 * @param now ms since the epoch, for ages
 * @param headings false for the later events of a watch
 */
export function makeTable(
  source: TableSource,
  objects: readonly KubeObject[],
  metadata: Partial<ListMeta>,
  include: IncludeObject,
  now: number,
  headings = true,
): Table {
  const columns = source.columns ?? [NAME_COLUMN, AGE_COLUMN];
  return {
    kind: 'Table',
    apiVersion: 'meta.k8s.io/v1',
    metadata,
    columnDefinitions: headings
      ? columns.map(({ name, type, format = '', description = '', priority = 0 }) => {
          return { name, type, format, description, priority };
        })
      : [],
    rows: objects.map((object) => makeRow(source, object, include, now)),
  };
}

function makeRow(source: TableSource, object: KubeObject, include: IncludeObject, now: number): TableRow {
  const cells = source.cells?.(object, now) ?? [
    object.metadata.name ?? '',
    ageSince(object.metadata.creationTimestamp, now),
  ];
  const conditions = source.rowConditions?.(object) ?? [];
  const row: TableRow = { cells };
  if (conditions.length > 0) row.conditions = conditions;
  if (include === 'Object') row.object = object;
  else if (include === 'Metadata') row.object = metadataOnly(object);
  return row;
}

/** Copies type and metadata only. */
export function metadataOnly(object: KubeObject): KubeObject {
  return { kind: 'PartialObjectMetadata', apiVersion: 'meta.k8s.io/v1', metadata: object.metadata };
}
