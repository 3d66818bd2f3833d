/**
 * All that the API server knows of one resource in one version of its group. Built-in kinds are one file each in this
 * folder; custom resources are made from their definition. Routing, discovery, OpenAPI, decoding, patches, Tables and
 * storage are driven by this value, so a new kind needs only one new file.
 */
import type { Service } from '../../api/api-types.js';
import type { ServedKind, Verb } from '../../api/discovery/served-kind.js';
import { ALL_VERBS } from '../../api/discovery/served-kind.js';
import type { FieldError } from '../../api/field-error.js';
import type { NameRule } from '../../api/names.js';
import type { KubeObject, OwnerReference } from '../../api/object.js';
import type { TableCell, TableColumn, TableRowCondition } from '../../api/table.js';

export type { ServedSubresource as Subresource } from '../../api/discovery/served-kind.js';
export type {
  TableCell as Cell,
  TableColumn as Column,
  TableRowCondition as RowCondition,
} from '../../api/table.js';
export { ALL_VERBS, type Verb };

/** Paths of the numbers that /scale reads and writes, without a leading dot: `spec.replicas`. */
export interface ScalePaths<T extends KubeObject = KubeObject> {
  readonly specReplicas: string;
  readonly statusReplicas: string;
  /** Selector as a text, `app=web`. */
  selector?(object: T): string;
}

/** Consistent reads for validation and allocation. */
export interface ObjectReader {
  /** Reads an object of any served kind by group and plural. Null if it does not exist. The default version is the preferred one. */
  get(group: string, plural: string, namespace: string, name: string, version?: string): Promise<KubeObject | null>;
  /** @param namespace empty for all namespaces */
  list(group: string, plural: string, namespace: string, version?: string): Promise<KubeObject[]>;
}

/** Undoes a side effect if the write fails. */
export type Undo = () => Promise<void>;

/** Steps of a kind that need the store, such as the allocation of addresses and ports. */
export interface KindHooks<T extends KubeObject = KubeObject> {
  /** Runs after defaults, before validation. May change the object. */
  beforeCreate?(object: T, objects: ObjectReader, dryRun: boolean): Promise<Undo | undefined>;
  beforeUpdate?(object: T, old: T, objects: ObjectReader, dryRun: boolean): Promise<Undo | undefined>;
  /** Runs after the write, to free what only `old` had. Not called for a dry run. */
  afterUpdate?(object: T, old: T, objects: ObjectReader): Promise<void>;
  afterDelete?(object: T, objects: ObjectReader): Promise<void>;
}

/** Returns the text of a field. Declared as a method, for the same reason as those of Kind. */
export type FieldReader<T extends KubeObject> = { read(object: T): string }['read'];

export type Propagation = 'Background' | 'Foreground' | 'Orphan';

/** Converts objects to an apiVersion. @throws ApiError 500 */
export type Convert = (objects: readonly KubeObject[], apiVersion: string) => Promise<KubeObject[]>;

/**
 * @template T type of the objects. `Kind` alone is any kind, to which the server passes only its own objects: that is why
 * functions are declared as methods, whose parameters TypeScript lets differ.
 */
export interface Kind<T extends KubeObject = KubeObject> extends ServedKind {
  /** Default ALL_VERBS. A kind with only `create` is not stored, but handled by a VirtualHandler. */
  readonly verbs?: readonly Verb[];

  /**
   * Key prefix below /registry/, without leading and trailing slash: `pods`, `services/specs`. Kinds may share one, and
   * then share objects.
   */
  readonly storageDir: string;
  /** apiVersion of stored objects, if another version of the kind is stored. */
  readonly storedApiVersion?: string;
  /** Conversion to and from the stored form, if the shapes differ. Must not change its argument. */
  toStored?(object: T): KubeObject;
  fromStored?(object: KubeObject): T;
  /** Conversion by a webhook, in place of the two above. */
  readonly convert?: Convert;
  /** Lifetime of objects that expire (Events), in seconds. */
  readonly ttlSeconds?: number;

  /** Updates keep the status, and updates of /status keep the rest. */
  readonly hasStatus: boolean;
  /** Keeps the status sent with a create: a kubelet registers its Node with it. */
  readonly keepsStatusOnCreate?: boolean;
  /** Whether metadata.generation counts changes outside metadata and status. */
  readonly hasGeneration: boolean;
  /** Whether changed annotations also increment the generation. */
  readonly countsAnnotations?: boolean;
  readonly countsLabels?: boolean;
  readonly scale?: ScalePaths<T>;

  readonly nameRule?: NameRule;
  /** A PUT of a missing object creates it. */
  readonly allowCreateOnUpdate?: boolean;
  /** Allows a PUT without resourceVersion to overwrite any state. Default true. */
  readonly allowUnconditionalUpdate?: boolean;
  /** Refuses strategic merge patches with 415 (custom resources). */
  readonly noStrategicPatch?: boolean;

  /** Sets defaults. Must be idempotent: also runs on objects from the store. */
  setDefaults?(object: T): void;
  /** Runs on create, after defaults. Drops or sets fields that clients may not choose (status, phase). */
  prepareForCreate?(object: T, warn?: (text: string) => void): void;
  /** Runs on updates of the main path. `object` already has the old status if hasStatus. */
  prepareForUpdate?(object: T, old: T): void;
  /** Runs on all paths that write a part of the status. @param now RFC 3339 */
  prepareForStatusUpdate?(object: T, old: T, now: string): void;
  /** Runs on paths that write a part of the spec, before defaults and before managers are recorded. */
  preparePart?(object: T, old: T, subresource: string): void;
  /** Validates all but the metadata, which has been checked already. @param old for rules that a change alone can break */
  validate?(object: T, old?: T): FieldError[];
  /** Additional validation of new objects. */
  validateCreate?(object: T): FieldError[];
  /** Additional validation of updates: immutable fields. */
  validateUpdate?(object: T, old: T): FieldError[];
  validateStatusUpdate?(object: T, old: T): FieldError[];
  /** Additional validation for paths that write a part of the object (`ephemeralcontainers`, `approval`). */
  validatePartUpdate?(object: T, old: T, subresource: string): FieldError[];
  /** Further validation that may take long, after all other. @param errors found so far */
  checkRules?(
    object: T,
    old: T | null,
    errors: readonly FieldError[],
    warn: (text: string) => void,
  ): Promise<FieldError[]>;
  /** Warning headers for the response to a write of the main path. @param old null on create */
  warnings?(object: T, old: T | null): string[];
  statusWarnings?(object: T): string[];
  /** Warning header for every response about this kind. */
  readonly deprecation?: string;
  readonly hooks?: KindHooks<T>;

  /**
   * Grace period of a deletion in seconds. Without it objects are deleted at once. @param asked requested by the client
   */
  graceSeconds?(object: T, asked: number | undefined): number;
  /** Default Background. */
  readonly defaultPropagation?: Propagation;
  /** Warning header for a deletion that leaves the propagation to the default. */
  readonly deletionWarning?: string;
  /** Returns why the object with this name may not be deleted, or undefined if it may. */
  whyUndeletable?(name: string): string | undefined;
  /** Whether a deletion may add finalizers of the garbage collector. Default true. */
  readonly garbageCollected?: boolean;
  /** Finalizer that every deletion adds. A controller removes it after it has cleaned up. */
  readonly deletionFinalizer?: string;
  /** Notes in the status that this finalizer was added. @param now ms since the epoch */
  prepareForDeletion?(object: T, now: number): void;
  /** A completed delete returns the object instead of a Status. */
  readonly deleteReturnsObject?: boolean;

  /** Selectable fields besides metadata.name and metadata.namespace. */
  readonly fieldSelectors?: Readonly<Record<string, FieldReader<T>>>;

  /** Default Name and Age. */
  readonly columns?: readonly TableColumn[];
  /** Returns one cell per column. @param now ms since the epoch */
  cells?(object: T, now: number): TableCell[];
  rowConditions?(object: T): TableRowCondition[];
}

/** Settings of the server that some built-in kinds depend on. */
export interface KindSettings {
  /** Allocate addresses and ports. Without them a Service keeps what it has. */
  readonly serviceHooks: KindHooks<Service> | undefined;
  /** Endpoints may have loopback addresses. */
  readonly loopback: boolean;
}

/** Kinds served now. Custom resources are added and removed while the server runs. */
export interface Kinds {
  /** Finds a kind by group, version and plural. */
  find(group: string, version: string, plural: string): Kind | undefined;
  /** Finds the preferred version of a resource. */
  findResource(group: string, plural: string): Kind | undefined;
  /** Finds a kind by group, version and kind (ownerReferences, protobuf bodies). */
  findKind(group: string, version: string, kind: string): Kind | undefined;
  /** All kinds in the order of discovery. */
  all(): readonly Kind[];
  /** Number of changes so far, to invalidate what was computed from all(). */
  readonly generation: number;
}

export type { NameRule, OwnerReference };
