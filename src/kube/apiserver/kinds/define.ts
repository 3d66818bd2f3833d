/** Makes a Kind of what its file says, so that the file only has what is special. */

import type { JsonObject, KubeObject } from '../../api/object.js';
import { complete, hasDefaults } from '../../api/schema/complete.js';
import { schemaOf } from '../../api/types/index.js';
import type { CellColumn } from './columns.js';
import type { Field } from './field.js';
import { errorsOf } from './field.js';
import type { Kind, Subresource, Verb } from './kind.js';

/** Fields that follow from others unless given. */
type Derived =
  | 'group'
  | 'version'
  | 'plural'
  | 'singular'
  | 'namespaced'
  | 'schema'
  | 'storageDir'
  | 'hasStatus'
  | 'hasGeneration';
type Validation = 'validate' | 'validateCreate' | 'validateUpdate' | 'validateStatusUpdate' | 'validatePartUpdate';

/**
 * A kind of objects of type T. The group is the core one and the version v1 unless given, and objects are in
 * namespaces. All functions get objects with the fields that the type always has.
 */
export interface KindDefinition<T extends KubeObject>
  extends Omit<Kind<T>, Derived | Validation | 'columns'>,
    Partial<Pick<Kind<T>, Derived>> {
  readonly columns?: readonly CellColumn<T>[];
  /** Validates all but the metadata, which has been checked already. An update may keep the faults of the old object. */
  validate?(object: Field<T>): void;
  /** Additional validation of new objects. */
  validateCreate?(object: Field<T>): void;
  /** Additional validation of updates: immutable fields. */
  validateUpdate?(object: Field<T>, old: T): void;
  /** Faults that the old status has too, when compared with itself, are left out. */
  validateStatusUpdate?(object: Field<T>, old: T): void;
  /** Additional validation for paths that write a part of the object (`ephemeralcontainers`, `approval`). */
  validatePartUpdate?(object: Field<T>, old: T, subresource: string): void;
}

export const STATUS: Subresource = { name: 'status', verbs: ['get', 'patch', 'update'] };
export const SCALE: Subresource = {
  name: 'scale',
  exchanges: { group: 'autoscaling', version: 'v1', kind: 'Scale' },
  verbs: ['get', 'patch', 'update'],
};
export const CREATE_ONLY: readonly Verb[] = ['create'];

/** `core.v1/Pod`, `rbac.v1/Role`: type tables are named by the first label of the group. */
function schemaName(group: string, version: string, kind: string): string {
  return `${group === '' ? 'core' : group.split('.')[0]}.${version}/${kind}`;
}

function pluralOf(singular: string): string {
  if (singular.endsWith('y')) return `${singular.slice(0, -1)}ies`;
  return singular.endsWith('s') ? `${singular}es` : `${singular}s`;
}

export function defineKind<T extends KubeObject>(given: KindDefinition<T>): Kind<T> {
  const { group = '', version = 'v1', kind, columns, setDefaults } = given;
  const singular = given.singular ?? kind.toLowerCase();
  const plural = given.plural ?? pluralOf(singular);
  const schema = given.schema ?? schemaOf(schemaName(group, version, kind));
  const isStored = given.verbs !== CREATE_ONLY;
  const hasStatus = given.hasStatus ?? (isStored && schema.properties?.().has('status') === true);
  const subresources = [
    ...(given.subresources ?? []),
    ...(given.scale === undefined ? [] : [SCALE]),
    ...(hasStatus ? [STATUS] : []),
  ];
  return {
    namespaced: true,
    hasGeneration: false,
    ...(columns && { cells: (object, now) => columns.map(({ cell }) => cell?.(object, now) ?? null) }),
    ...given,
    validate: (object, old) => errorsOf(object, (field) => given.validate?.(field), old),
    validateCreate: (object) => errorsOf(object, (field) => given.validateCreate?.(field)),
    validateUpdate: (object, old) => errorsOf(object, (field) => given.validateUpdate?.(field, old)),
    validateStatusUpdate: (object, old) => errorsOf(object, (field) => given.validateStatusUpdate?.(field, old), old),
    validatePartUpdate: (object, old, part) =>
      errorsOf(object, (field) => given.validatePartUpdate?.(field, old, part)),
    ...(hasDefaults(schema) && {
      setDefaults(object) {
        complete(schema, object as JsonObject);
        setDefaults?.(object);
      },
    }),
    group,
    version,
    singular,
    plural,
    schema,
    storageDir: given.storageDir ?? plural,
    hasStatus,
    ...(subresources.length > 0 && { subresources }),
  };
}
