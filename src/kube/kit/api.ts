/**
 * Interfaces that controllers are written against: API client, informers, work queue, events, time. Controllers reach
 * the server only over HTTP, as a user's program does. The implementations are in this folder; tests pass others.
 */

import type { KubeObject, ListMeta } from '../api/object.js';
import type { KubeClock } from '../util/clock.js';
import type { WorkQueue } from '../util/work-queue.js';

export type { KubeClock, WorkQueue };

/**
 * A resource of the API: `{ group: 'apps', version: 'v1', plural: 'deployments' }`. `Gvr<Deployment>` also knows the type
 * of its objects; those of a plain Gvr may have any fields.
 */
export interface Gvr<T extends KubeObject = KubeObject> {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  /** Never set: carries the type for the compiler. */
  readonly object?: T;
}

export interface ObjectListing<T extends KubeObject = KubeObject> {
  readonly metadata: ListMeta;
  /** Items have apiVersion and kind, though the server omits them in lists. */
  readonly items: T[];
}

/** Object to create: the server gives it a status. */
export type Draft<T extends KubeObject> = Omit<T, 'status'>;

export interface ListQuery {
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  readonly resourceVersion?: string;
  readonly limit?: number;
  readonly continue?: string;
  /** For informers: Keel reports an object that it cannot read by a placeholder, and not by an error. */
  readonly placeholders?: boolean;
}

/** Options of `create`, `update`, `patch` and `post`. */
export interface WriteQuery {
  /** The server checks the write and returns its result, but stores nothing. */
  readonly dryRun?: boolean | string | readonly string[] | undefined;
  readonly fieldManager?: string;
  /** What the server does about unknown fields: `Ignore`, `Warn` or `Strict`. */
  readonly fieldValidation?: string;
}

/** Options of `update` and `patch`. */
export interface UpdateQuery extends WriteQuery, Pick<DeleteQuery, 'preconditions'> {
  readonly subresource?: string;
}

export interface DeleteQuery extends Pick<WriteQuery, 'dryRun'> {
  readonly propagationPolicy?: 'Background' | 'Foreground' | 'Orphan';
  readonly gracePeriodSeconds?: number;
  /** The write fails if the object has another uid or version. */
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
}

export type PatchKind = 'json' | 'merge' | 'strategic' | 'apply';

export interface WatchEventFromServer<T extends KubeObject = KubeObject> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: T;
}

/**
 * Client of one resource. Its methods fail with an ApiStatusError if the server rejects the request, and with another Error
 * if it cannot be reached. A write rejects with a TypeError if its arguments could reach more objects than they name.
 */
export interface ResourceClient<T extends KubeObject = KubeObject> {
  readonly gvr: Gvr<T>;
  /** Namespace is '' for cluster-scoped resources, and for all namespaces in list and watch. */
  get(namespace: string, name: string, subresource?: string): Promise<T>;
  list(namespace: string, query?: ListQuery): Promise<ObjectListing<T>>;
  create(namespace: string, object: KubeObject, options?: WriteQuery): Promise<T>;
  /**
   * PUT. Fails with a conflict if the object's resourceVersion is outdated. @param subresource `status`, `scale` ...
   */
  update(namespace: string, object: KubeObject, subresource?: string, options?: UpdateQuery): Promise<T>;
  patch(
    namespace: string,
    name: string,
    kind: PatchKind,
    body: object,
    options?: UpdateQuery & { readonly force?: boolean },
  ): Promise<T>;
  /** POST to a subresource: `binding`, `eviction`, `token`. */
  post(namespace: string, name: string, subresource: string, body: object, options?: WriteQuery): Promise<KubeObject>;
  delete(namespace: string, name: string, query?: DeleteQuery): Promise<T>;
  /** Deletes the objects that the selectors match. Without a selector, it deletes all. */
  deleteCollection(namespace: string, query?: DeleteQuery & ListQuery): Promise<void>;
  /** Watches until aborted. Resolves when the server ends the watch cleanly, rejects if it breaks. */
  watch(
    namespace: string,
    query: ListQuery & { readonly allowWatchBookmarks?: boolean; readonly timeoutSeconds?: number },
    onEvent: (event: WatchEventFromServer<T>) => void,
    signal: AbortSignal,
  ): Promise<void>;
}

/** Type of the objects of a resource: Deployment for `Gvr<Deployment>`. */
export type ObjectOf<G extends Gvr> = G extends Gvr<infer T> ? T : KubeObject;

/**
 * Carries a type into the results of `resource` and `of` below. Clients and informers that a program wrote for
 * KubeObject alone implement them too, which would not be so with `ObjectOf` in its place.
 */
export interface Typed<T extends KubeObject = KubeObject> {
  readonly object: T;
}

export interface ApiClient {
  resource<G extends Gvr, Of extends Typed = Typed<ObjectOf<G>>>(gvr: G): ResourceClient<Of['object']>;
  /** Sends a request to any path: discovery, /healthz. @returns status and body */
  raw(method: string, path: string, body?: unknown): Promise<{ readonly status: number; readonly body: unknown }>;
  close(): void;
}

export interface InformerHandler<T extends KubeObject = KubeObject> {
  add?(object: T): void;
  /** Also called on a resync, with the same object twice. */
  update?(old: T, object: T): void;
  /** `object` is the last known state. `finalStateUnknown`: the deletion was missed, and noticed by a later list. */
  delete?(object: T, finalStateUnknown: boolean): void;
}

/**
 * Local copy of a resource, kept by list and watch. Its objects are shared: copy one (structuredClone) to change it.
 */
export interface Informer<T extends KubeObject = KubeObject> {
  readonly gvr: Gvr<T>;
  /** True once the first list has been stored and passed to all handlers. */
  readonly synced: boolean;
  /** True from a failed list or watch until a watch works again. Changes may be missing meanwhile. */
  readonly stale?: boolean;
  /**
   * Keys of the objects that exist, but that the server cannot read. The informer has them as it last saw them, or not
   * at all. @param namespace '' or absent for all
   */
  unreadable?(namespace?: string): string[];
  whenSynced(): Promise<void>;
  get(namespace: string, name: string): T | undefined;
  /** Lists one namespace, or all if it is '' or absent. */
  list(namespace?: string): T[];
  /** @param index a name given to addIndex */
  byIndex(index: string, value: string): T[];
  /**
   * Adds an index, before or after the start. `of` returns the values under which an object is found. If it throws, the
   * error is logged and the index leaves that object out.
   */
  addIndex(name: string, of: (object: T) => readonly string[]): void;
  /** Adds a handler. It receives all objects already known as added. @returns a function that removes the handler */
  onChange(handler: InformerHandler<T>): () => void;
}

/** Informers shared by all controllers of a process, one for each resource. */
export interface Informers {
  /** Returns the informer, started on first use. It has the indexes `namespace` and `owner` (uid of the controller). */
  of<G extends Gvr, Of extends Typed = Typed<ObjectOf<G>>>(gvr: G): Informer<Of['object']>;
  allSynced(): Promise<void>;
  stop(): void;
}

export interface EventRecorder {
  /**
   * Queues an Event and returns at once; never throws.
   * @param related object that the event is about
   * @param fieldPath part of that object, such as `spec.containers{web}`
   */
  event(related: KubeObject, type: 'Normal' | 'Warning', reason: string, message: string, fieldPath?: string): void;
}

export interface Logger {
  info(message: string, fields?: Record<string, unknown>): void;
  warn(message: string, fields?: Record<string, unknown>): void;
  error(message: string, fields?: Record<string, unknown>): void;
}

/** Everything that a controller is started with. */
export interface ControllerContext {
  readonly client: ApiClient;
  readonly informers: Informers;
  readonly clock: KubeClock;
  readonly log: Logger;
  /** @param component `deployment-controller` */
  recorder(component: string): EventRecorder;
  queue(name: string): WorkQueue;
  /** Returns a number in [0, 1), for names and jitter. */
  random(): number;
}

/** A running controller. */
export interface Controller {
  readonly name: string;
  stop(): Promise<void>;
}

/** Entry point of each controller: `export const startReplicaSets: StartController = (context) => ...`. */
export type StartController = (context: ControllerContext) => Controller;
