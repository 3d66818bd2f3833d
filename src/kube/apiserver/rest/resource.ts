/**
 * Generic resource: metadata rules, update strategies, admission and deletion around an ObjectStore. One per served
 * kind and version. HTTP handlers and admission plug-ins use this, not the store.
 */

import type { JsonObject, KubeObject } from '../../api/object.js';
import type { UserInfo } from '../../api/request.js';
import type { Kind, Propagation } from '../kinds/kind.js';
import type {
  ListOptions,
  ObjectList,
  Preconditions,
  StoreWatch,
  WatchOptions,
  WatchSink,
} from '../registry/object-store.js';

export interface WriteContext {
  readonly user: UserInfo;
  /** The verb for which the request was authorised; absent within this process. */
  readonly verb?: string | undefined;
  /** IP address of the client; absent within this process. */
  readonly sourceAddress?: string | undefined;
  readonly dryRun: boolean;
  /** At most 128 printable characters. Defaults to the start of the User-Agent. */
  readonly fieldManager: string;
  readonly fieldValidation: 'Ignore' | 'Warn' | 'Strict';
  /** The two options above as far as the client has sent them, which is what webhooks and policies see. */
  readonly sentOptions?: { readonly fieldManager?: string; readonly fieldValidation?: string };
  /** Adds a Warning header to the response. */
  warn(text: string): void;
}

export interface DeleteOptions {
  readonly gracePeriodSeconds?: number;
  readonly propagationPolicy?: Propagation;
  readonly orphanDependents?: boolean;
  readonly preconditions?: Preconditions;
}

/** Says how admission learns of a deletion. By default it is asked about the object by its name. */
export type DeletionCause =
  /** The request names no object, and neither does the review. */
  | 'collection'
  /** The deletion follows from a request that was admitted, such as an eviction. Admission is not asked again. */
  | 'admitted';

export type PatchType = 'json' | 'merge' | 'strategic' | 'apply';

export interface Patch {
  readonly type: PatchType;
  /** List of operations for a JSON Patch, otherwise an object. */
  readonly body: JsonObject | readonly JsonObject[];
  /** Apply only. */
  readonly force: boolean;
  /** Errors of field validation in the body itself, unless it is applied. */
  readonly problems?: readonly string[];
}

/** `created` is true for 201, false for 200. */
export interface WriteResult<T extends KubeObject = KubeObject> {
  readonly object: T;
  readonly created: boolean;
}

/** `done` is false while the grace period or finalizers keep the object, which then has a deletionTimestamp. */
export interface DeleteResult<T extends KubeObject = KubeObject> {
  readonly object: T;
  readonly done: boolean;
}

/** Objects are in the kind's own version, with defaults, apiVersion and kind. Errors are ApiErrors. */
export interface Resource<T extends KubeObject = KubeObject> {
  readonly kind: Kind<T>;
  create(context: WriteContext, namespace: string, object: T): Promise<WriteResult<T>>;
  get(namespace: string, name: string, resourceVersion?: string): Promise<T>;
  list(options: ListOptions): Promise<ObjectList<T>>;
  watch(options: WatchOptions, sink: WatchSink): Promise<StoreWatch>;
  /** @param subresource '', `status`, or another part of the object (`ephemeralcontainers`, `finalize`) */
  update(
    context: WriteContext,
    namespace: string,
    name: string,
    object: T,
    subresource: string,
  ): Promise<WriteResult<T>>;
  patch(
    context: WriteContext,
    namespace: string,
    name: string,
    patch: Patch,
    subresource: string,
  ): Promise<WriteResult<T>>;
  /**
   * Updates a copy of the current object by `change`, which is called again after a conflict. For scale, bindings and
   * other writes that replace no part. A `subresource` that update does not know may change everything but the
   * identity.
   */
  modify(
    context: WriteContext,
    namespace: string,
    name: string,
    subresource: string,
    change: (object: T) => void | Promise<void>,
  ): Promise<WriteResult<T>>;
  delete(
    context: WriteContext,
    namespace: string,
    name: string,
    options: DeleteOptions,
    cause?: DeletionCause,
  ): Promise<DeleteResult<T>>;
  /** Deletes all objects that the list selects. @returns them as they were before */
  deleteCollection(
    context: WriteContext,
    options: DeleteOptions,
    list: ListOptions,
    cause?: DeletionCause,
  ): Promise<ObjectList<T>>;
}

/** Resources by kind, for any part of the server that reads or writes objects. */
export interface Resources {
  of<T extends KubeObject>(kind: Kind<T>): Resource<T>;
}
