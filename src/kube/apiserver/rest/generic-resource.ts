import { given } from '../../../base/util/objects/given.js';
import { ApiError, forbidden } from '../../api/api-error.js';
import { decodePatched } from '../../api/encoding/accept.js';
import { copyJson } from '../../api/json-value.js';
import type { JsonObject, KubeObject, ManagedFieldsEntry } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import { applyServerSide } from '../../api/patch/apply/server-side-apply.js';
import { timeText } from '../../api/time-text.js';
import { mustBeReadable } from '../../api/unreadable.js';
import { attemptAll } from '../../util/attempt-all.js';
import { runYielding, yieldIfBusy } from '../../util/turn.js';
import type {
  ListOptions,
  NamespaceGuard,
  ObjectFilter,
  ObjectStore,
  StoreWatch,
  Updated,
  WatchOptions,
  WatchSink,
} from '../registry/index.js';
import { ObjectList } from '../registry/index.js';
import { checkDeleteOptions, isDeletionComplete, isGracePending, stepDeletion } from './deletion.js';
import {
  checkPatchedIdentity,
  checkSentIdentity,
  checkSentName,
  generatedName,
  takeNamespace,
} from './metadata-rules.js';
import type { ObjectView } from './object-view.js';
import { canonicalConfig, checkConfig, checkPatch, patched, uidWithoutObjectError } from './patcher.js';
import type {
  DeleteOptions,
  DeleteResult,
  DeletionCause,
  Patch,
  Resource,
  WriteContext,
  WriteResult,
} from './resource.js';
import { UndoList } from './undo-list.js';
import { strategyOf } from './update-strategy.js';
import type { WriteCase, WriteTools } from './write-flow.js';
import { admissionRequest, runCreate, runUpdate } from './write-flow.js';

/** Attempts to find a free generated name. */
const NAMES_MAX = 8;
/** Attempts of an upsert whose object is created and deleted by others meanwhile. */
const UPSERTS_MAX = 5;
/** Concurrent deletions of deleteCollection. */
const DELETIONS = 10;

/** New state of an object, before defaults and admission. */
interface SubmittedObject {
  readonly object: KubeObject;
  /** Result of an apply; otherwise the write is tracked. */
  readonly managedFields?: readonly ManagedFieldsEntry[];
}

/** Object, or part of it, that a request changes. */
type Target = Pick<WriteCase, 'context' | 'namespace' | 'name' | 'subresource'>;

/** Objects of the last attempt of an update. */
interface Attempt {
  readonly old: KubeObject;
  readonly object: KubeObject;
  readonly removed: boolean;
}

/** Write pipeline and reads of one kind in one version. */
export class GenericResource implements Resource {
  readonly #tools: WriteTools;
  readonly #store: ObjectStore;
  readonly #view: ObjectView;

  constructor(tools: WriteTools, store: ObjectStore, view: ObjectView) {
    this.#tools = tools;
    this.#store = store;
    this.#view = view;
  }

  get kind() {
    return this.#tools.kind;
  }

  async create(context: WriteContext, namespace: string, object: KubeObject): Promise<WriteResult> {
    const copy = copyJson(object);
    await yieldIfBusy();
    return this.#create(context, namespace, copy);
  }

  async get(namespace: string, name: string, resourceVersion?: string): Promise<KubeObject> {
    return this.#view.of(await this.#store.get(namespace, name, resourceVersion));
  }

  async list(options: ListOptions): Promise<ObjectList> {
    const list = await this.#store.list(this.#selecting(options));
    return new ObjectList(
      list.encoded.map((object) => this.#view.encoded(object)),
      list.place,
    );
  }

  watch(options: WatchOptions, sink: WatchSink): Promise<StoreWatch> {
    return this.#store.watch(this.#selecting(options), {
      event: (event) => sink.event(this.#view.event(event)),
      end: (error) => sink.end(error),
    });
  }

  async update(
    context: WriteContext,
    namespace: string,
    name: string,
    object: KubeObject,
    subresource: string,
  ): Promise<WriteResult> {
    checkSentName(object, name);
    const sent = { ...object, metadata: { ...object.metadata } };
    takeNamespace(this.kind, sent, namespace);
    const make = (old: KubeObject): SubmittedObject => {
      checkSentIdentity(this.kind, sent.metadata, old);
      return { object: copyJson(sent) };
    };
    const over = () => this.#write({ context, namespace, name, subresource }, make);
    if (subresource !== '' || !this.kind.allowCreateOnUpdate) return over();
    return this.#upsert(over, () => {
      const { resourceVersion: _, ...metadata } = sent.metadata;
      return this.#create(context, namespace, copyJson({ ...sent, metadata }));
    });
  }

  async patch(
    context: WriteContext,
    namespace: string,
    name: string,
    patch: Patch,
    subresource: string,
  ): Promise<WriteResult> {
    checkPatch(this.kind, patch, context);
    const target = { context, namespace, name, subresource };
    if (patch.type === 'apply') return this.#apply(target, patch);
    const make = async (old: KubeObject): Promise<SubmittedObject> => {
      const result = await runYielding(patched(this.kind, old, patch, context));
      await yieldIfBusy();
      const object = copyJson(result);
      checkSentName(object, name);
      takeNamespace(this.kind, object, namespace);
      checkPatchedIdentity(this.kind, object.metadata, old);
      checkSentIdentity(this.kind, object.metadata, old);
      return { object };
    };
    return this.#write(target, make);
  }

  modify(
    context: WriteContext,
    namespace: string,
    name: string,
    subresource: string,
    change: (object: KubeObject) => void | Promise<void>,
  ): Promise<WriteResult> {
    return this.#write({ context, namespace, name, subresource }, async (old) => {
      const object = copyJson(old);
      await change(object);
      checkSentIdentity(this.kind, object.metadata, old);
      return { object };
    });
  }

  async delete(
    context: WriteContext,
    namespace: string,
    name: string,
    options: DeleteOptions,
    cause?: DeletionCause,
  ): Promise<DeleteResult> {
    checkDeleteOptions(options);
    const why = this.kind.whyUndeletable?.(name);
    if (why !== undefined) throw forbidden(this.kind, name, why);
    const { deletionWarning } = this.kind;
    const isLeftOpen = options.propagationPolicy === undefined && options.orphanDependents === undefined;
    if (deletionWarning !== undefined && isLeftOpen) context.warn(deletionWarning);
    const undos = new UndoList();
    const write: WriteCase = { context, namespace, name: cause === 'collection' ? '' : name, subresource: '', undos };
    let removed = false;
    let last: KubeObject | undefined;
    const step = async (stored: KubeObject | null): Promise<Updated> => {
      await undos.run();
      const old = this.#view.of(stored!);
      if (cause !== 'admitted' && !isGracePending(old, options)) {
        // As in kube-apiserver, admission sees the grace period of a pod only if the request names that pod.
        const grace =
          old.metadata.deletionTimestamp || cause === 'collection'
            ? undefined
            : this.kind.graceSeconds?.(old, options.gracePeriodSeconds);
        const shown = { ...options, ...given({ gracePeriodSeconds: grace }) };
        const request = admissionRequest(this.#tools, 'DELETE', write, null, old, shown);
        await this.#tools.admission.admit(request);
        await this.#tools.admission.validate(request);
      }
      const object = copyJson(old);
      const what = stepDeletion(this.kind, object, options, this.#tools.now());
      removed = what === 'remove';
      last = this.kind.graceSeconds === undefined ? old : object;
      if (what === 'pending') return { unchanged: true };
      return removed ? { remove: true } : { object: this.#view.stored(object) };
    };
    const { preconditions } = options;
    const settings = { dryRun: context.dryRun, ...(preconditions === undefined ? {} : { preconditions }) };
    const stored = await this.#orUndo(undos, this.#store.update(namespace, name, step, settings));
    undos.keep();
    if (removed && !context.dryRun) await this.kind.hooks?.afterDelete?.(last!, this.#tools.objects);
    const object = this.#view.of(stored);
    if (!removed || this.kind.graceSeconds === undefined) return { object, done: removed };
    const { resourceVersion: _, ...marks } = last!.metadata;
    return { object: { ...object, metadata: { ...object.metadata, ...marks } }, done: true };
  }

  async deleteCollection(
    context: WriteContext,
    options: DeleteOptions,
    list: ListOptions,
    cause: DeletionCause = 'collection',
  ): Promise<ObjectList> {
    checkDeleteOptions(options);
    const found = await this.list({ ...list, placeholders: true });
    const readable = found.encoded.filter(({ problem }) => problem === undefined);
    await attemptAll(readable, ({ object }) => this.#deleteIfThere(context, object, options, cause), DELETIONS);
    mustBeReadable(found.encoded);
    return found;
  }

  async #deleteIfThere(
    context: WriteContext,
    object: KubeObject,
    options: DeleteOptions,
    cause: DeletionCause,
  ): Promise<void> {
    const { namespace = '', name = '', uid } = object.metadata;
    try {
      const preconditions = { ...given({ uid }), ...options.preconditions };
      await this.delete(context, namespace, name, { ...options, preconditions }, cause);
    } catch (err) {
      if (!(err instanceof ApiError && err.reason === 'Conflict')) return void unlessNotFound(err);
      const now = await this.#store.get(namespace, name).catch(unlessNotFound);
      // An object that has taken the name since the list is not a part of the collection.
      if (now !== null && now.metadata.uid === uid) throw err;
    }
  }

  /** @param object changed in place */
  async #create(
    context: WriteContext,
    namespace: string,
    object: KubeObject,
    managedFields?: readonly ManagedFieldsEntry[],
  ): Promise<WriteResult> {
    const { kind } = this.#tools;
    takeNamespace(kind, object, namespace);
    object.apiVersion = apiVersionOf(kind);
    object.kind = kind.kind;
    const drawn = (object.metadata.name ?? '') === '' && (object.metadata.generateName ?? '') !== '';
    const hadVersion = Number(object.metadata.resourceVersion) > 0;
    const undos = new UndoList();
    const name = object.metadata.name ?? '';
    const write: WriteCase = { context, namespace, name, subresource: '', undos, managedFields };
    const stored = await this.#orUndo(undos, this.#insert(write, object, drawn, hadVersion));
    undos.keep();
    await yieldIfBusy();
    return { object: this.#view.of(stored), created: true };
  }

  async #insert(write: WriteCase, object: KubeObject, drawn: boolean, hadVersion: boolean): Promise<KubeObject> {
    const { context, namespace } = write;
    let guard: NamespaceGuard | undefined;
    // Mutating admission may run twice. The namespace that it saw first is the one that the client meant.
    const guardNamespace = (seen: NamespaceGuard): void => {
      guard ??= seen;
    };
    await runCreate(this.#tools, { ...write, guardNamespace }, object);
    // After admission and validation, whose refusals come first in a cluster too.
    if (hadVersion && !context.dryRun) {
      throw new ApiError(500, '', 'resourceVersion should not be set on objects to be created');
    }
    for (let tries = 1; ; tries++) {
      try {
        const stored = this.#view.stored(object);
        return await this.#store.create(namespace, object.metadata.name!, stored, { dryRun: context.dryRun, guard });
      } catch (err) {
        if (!(err instanceof ApiError && err.reason === 'AlreadyExists')) throw err;
        if (!drawn || tries >= NAMES_MAX) throw await this.#withCause(err, namespace, object.metadata.name!);
        object.metadata.name = generatedName(object.metadata.generateName!);
      }
    }
  }

  /** Adds to an AlreadyExists error that the existing object is being deleted. */
  async #withCause(taken: ApiError, namespace: string, name: string): Promise<ApiError> {
    const there = await this.#store.get(namespace, name).catch(() => undefined);
    if (there?.metadata.deletionTimestamp === undefined) return taken;
    return new ApiError(taken.code, taken.reason, `object is being deleted: ${taken.message}`, taken.details);
  }

  /** Updates an object, again after each conflict. */
  async #write(
    target: Target,
    make: (old: KubeObject) => SubmittedObject | Promise<SubmittedObject>,
  ): Promise<WriteResult> {
    const { context, namespace, name, subresource } = target;
    const strategy = strategyOf(this.kind, subresource);
    const undos = new UndoList();
    let last!: Attempt;
    const step = async (stored: KubeObject | null): Promise<Updated> => {
      // Undoes the side effects of the previous attempt.
      await undos.run();
      const old = this.#view.of(stored!);
      const { object: sent, managedFields } = await make(old);
      await yieldIfBusy();
      const object = await runUpdate(this.#tools, { ...target, undos, managedFields }, strategy, sent, old);
      const removed = isDeletionComplete(this.kind, object);
      last = { old, object, removed };
      return removed ? { remove: true } : { object: this.#view.stored(object) };
    };
    const stored = await this.#orUndo(undos, this.#store.update(namespace, name, step, { dryRun: context.dryRun }));
    await this.#written(undos, stored, last, context.dryRun);
    await yieldIfBusy();
    // An object removed with its last finalizer is returned as it was sent, without that finalizer.
    return { object: last.removed ? last.object : this.#view.of(stored), created: false };
  }

  async #written(undos: UndoList, stored: KubeObject, { old, object, removed }: Attempt, dryRun: boolean) {
    if (dryRun || (!removed && stored.metadata.resourceVersion === old.metadata.resourceVersion)) return undos.run();
    undos.keep();
    const { hooks } = this.kind;
    if (removed) await hooks?.afterDelete?.(old, this.#tools.objects);
    else await hooks?.afterUpdate?.(object, old, this.#tools.objects);
  }

  async #apply(target: Target, patch: Patch): Promise<WriteResult> {
    const { context, namespace, name, subresource } = target;
    const { kind, now } = this.#tools;
    const config = canonicalConfig(kind, checkConfig(kind, patch.body as JsonObject, namespace, name));
    const metadata = config.metadata as JsonObject;
    const run = async (live: KubeObject | null) => {
      const result = await runYielding(
        applyServerSide({
          schema: kind.schema,
          live,
          config,
          manager: context.fieldManager,
          force: patch.force,
          subresource,
          apiVersion: apiVersionOf(kind),
          now: timeText(now()),
          ...(kind.hasStatus ? {} : { ignored: [] }),
        }),
      );
      // The configuration may state null and zero values, which its manager then owns, but no object has.
      return { ...result, object: decodePatched(kind, result.object as JsonObject, patch.body as JsonObject).object };
    };
    const over = () =>
      this.#write(target, async (old) => {
        const applied = await run(old);
        checkPatchedIdentity(kind, metadata, old);
        return applied;
      });
    if (subresource !== '') return over();
    return this.#upsert(over, async () => {
      if (typeof metadata.uid === 'string' && metadata.uid !== '')
        throw uidWithoutObjectError(kind, name, metadata.uid);
      const { object, managedFields } = await run(null);
      delete object.metadata.resourceVersion;
      return this.#create(context, namespace, object, managedFields);
    });
  }

  /** Updates or creates an object, again if another client deletes or creates it in between. */
  async #upsert(over: () => Promise<WriteResult>, create: () => Promise<WriteResult>): Promise<WriteResult> {
    for (let tries = 1; ; tries++) {
      try {
        return await over();
      } catch (err) {
        if (!(err instanceof ApiError && err.reason === 'NotFound')) throw err;
      }
      try {
        return await create();
      } catch (err) {
        if (!(err instanceof ApiError && err.reason === 'AlreadyExists') || tries >= UPSERTS_MAX) throw err;
      }
    }
  }

  async #orUndo<T>(undos: UndoList, write: Promise<T>): Promise<T> {
    try {
      return await write;
    } catch (err) {
      await undos.run();
      throw err;
    }
  }

  /** Applies the filter to objects in this kind's version, not in the stored one. */
  #selecting<O extends { readonly filter?: ObjectFilter }>(options: O): O {
    const { filter } = options;
    return filter === undefined ? options : { ...options, filter: (object) => filter(this.#view.encoded(object)) };
  }
}

function unlessNotFound(err: unknown): null {
  if (err instanceof ApiError && err.reason === 'NotFound') return null;
  throw err;
}
