/**
 * Controller of CustomResourceDefinitions: accepts their names, sets their conditions, serves their kinds, and deletes
 * their objects before a definition goes. Every server runs one, and all reach the same result. A server's
 * view may lag, so each write requires the version of the definition that it was decided on.
 */
import { assert } from '../../../base/util/assert.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { ApiError } from '../../api/api-error.js';
import type { CustomResourceDefinitionNames } from '../../api/api-types.js';
import { hasCondition, withCondition } from '../../api/conditions.js';
import { jsonText } from '../../api/encoding/whole-json.js';
import { equalJson } from '../../api/json-value.js';
import { CLEANUP_FINALIZER } from '../../api/metadata-validation.js';
import type { KubeClock } from '../../util/clock.js';
import { REAL_CLOCK } from '../../util/clock.js';
import type { WorkQueue } from '../../util/work-queue.js';
import { KeyQueue } from '../../util/work-queue.js';
import { WebhookClient } from '../admission/index.js';
import type { Kind } from '../kinds/kind.js';
import type { KindRegistry } from '../kinds/kind-registry.js';
import type { Resource, Resources } from '../rest/resource.js';
import { serverContext } from '../rest/server-user.js';
import type { WatchedKindOptions } from '../rest/watched-kind.js';
import { WatchedKind } from '../rest/watched-kind.js';
import { customKinds, storageDirOf } from './custom-kind.js';
import type { Definition, NewCondition } from './definition.js';
import { approvalConditions } from './definition.js';
import { definitionKind } from './definition-kind.js';
import { decideNames, namesTakenByOthers } from './definition-names.js';
import { sweep } from './definition-sweep.js';

/** Interval at which a terminating definition checks for remaining objects, ms. */
const TERMINATING_POLL_MS = 1000;
/** Longest wait after a failure, ms. */
const RETRY_MAX_MS = 15_000;
const SWEEPS_AT_ONCE = 5;

export interface DefinitionControllerOptions extends WatchedKindOptions {
  readonly log: Pick<Logger, 'warn'>;
  readonly resources: Resources;
  /** Registry of the served kinds. Only kinds of definitions are added and removed here. */
  readonly kinds: KindRegistry;
  /** `registry.close`, for a key prefix that is no longer served. */
  readonly close?: (dir: string) => Promise<void>;
  /** `registry.endWatches`, for a key prefix whose kinds were changed. */
  readonly endWatches?: (dir: string) => void;
  /** Called after kinds were added, removed or changed. */
  readonly onKindsChanged?: () => void;
  readonly clock?: KubeClock;
  /** Calls conversion webhooks. Default: one that finds no Services. */
  readonly webhooks?: WebhookClient;
}

interface Served {
  readonly group: string;
  readonly plural: string;
  readonly dir: string;
  /** Identifies the content that the kinds were built from. */
  readonly fingerprint: string;
  readonly terminating: boolean;
  readonly uid: string | undefined;
}

const CONTEXT = serverContext('kube-apiserver');

export class DefinitionController {
  readonly definitions: WatchedKind<Definition>;
  readonly #options: DefinitionControllerOptions;
  readonly #clock: KubeClock;
  readonly #resource: Resource<Definition>;
  /** Has one worker, so that two definitions never get the same name. */
  readonly #queue: WorkQueue;
  /** Terminating definitions. Their objects may be many, or wait for a webhook. */
  readonly #sweeps: WorkQueue;
  readonly #webhooks: WebhookClient;
  readonly #served = new Map<string, Served>();
  /** The definition whose status is being written. Clients can read that status before the write has returned. */
  #establishing: { readonly name: string; readonly done: Promise<unknown> } | undefined;
  /** Kinds that do not come from definitions. */
  readonly #others: readonly Kind[];

  constructor(options: DefinitionControllerOptions) {
    const { group, version, plural } = definitionKind;
    assert(options.kinds.find(group, version, plural) === definitionKind, () => 'builtinKinds without extensionKinds');
    this.#options = options;
    this.#others = options.kinds.all();
    this.#resource = options.resources.of(definitionKind);
    this.definitions = new WatchedKind(this.#resource, { ...options, keepsUnreadable: true });
    this.#clock = options.clock ?? REAL_CLOCK;
    this.#webhooks = options.webhooks ?? new WebhookClient();
    this.#queue = new KeyQueue('customresourcedefinitions', this.#clock, options.log);
    this.#sweeps = new KeyQueue('terminating customresourcedefinitions', this.#clock, options.log);
  }

  /** Resolves when the existing definitions are served. @param ms longest wait for their list */
  async start(ms = 5000): Promise<boolean> {
    const synced = await this.definitions.start().whenSynced(ms);
    for (const { metadata } of [...this.definitions.list()]) await this.#sync(metadata.name!);
    this.definitions.onChange((object, old) => {
      for (const name of this.#affected((object ?? old)!, object === null)) this.#queue.add(name);
    });
    this.#queue.run(1, (name) => this.#sync(name));
    this.#sweeps.run(SWEEPS_AT_ONCE, (name) => this.#orRetry(this.#sweeps, name, this.#finalize(name)));
    return synced;
  }

  stop(): void {
    void this.#queue.shutDown();
    void this.#sweeps.shutDown();
    this.definitions.stop();
    this.#webhooks.stop();
  }

  /**
   * Resolves when this server serves a definition that it has marked as established, and at once for any other name.
   * @throws ApiError 500 if the definition cannot be read, since 404 would say that its objects are gone
   */
  async whenServed(name: string): Promise<void> {
    this.definitions.mustBeReadable('', name);
    if (this.#establishing?.name === name) await this.#establishing.done;
  }

  /** Names of the definition, and of others in its group that may wait for one of its names. */
  *#affected(definition: Definition, gone: boolean): Generator<string> {
    yield definition.metadata.name!;
    for (const other of this.definitions.list()) {
      if (other.spec.group !== definition.spec.group || other.metadata.name === definition.metadata.name) continue;
      if (gone || !hasCondition(other, 'NamesAccepted')) yield other.metadata.name!;
    }
  }

  #sync(name: string): Promise<void> {
    return this.#orRetry(this.#queue, name, this.#reconcile(name));
  }

  async #orRetry(queue: WorkQueue, name: string, work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      // These two say that this server's view lags, and its watch will soon show the change.
      if (!(error instanceof ApiError && ['Conflict', 'NotFound'].includes(error.reason))) {
        this.#options.log.warn('definition could not be served or deleted yet', { name, error: String(error) });
      }
      queue.addRateLimited(name);
      queue.addAfter(name, RETRY_MAX_MS);
    }
  }

  async #reconcile(name: string): Promise<void> {
    const definition = this.definitions.get('', name);
    // A definition may have been deleted and installed again since the last look, with another scope for example.
    if (this.#served.get(name)?.uid !== definition?.metadata.uid) await this.#unserve(name);
    if (definition === undefined) return;
    if (definition.metadata.deletionTimestamp !== undefined) return this.#terminate(definition);
    const established = this.#establish(definition);
    this.#establishing = { name, done: Promise.allSettled([established]) };
    await established;
  }

  async #establish(definition: Definition): Promise<void> {
    const taken = namesTakenByOthers(definition, this.#others, this.definitions.list());
    const { acceptedNames, conditions } = decideNames(definition, taken);
    const current = await this.#setStatus(
      definition,
      [...approvalConditions(definition), ...conditions],
      acceptedNames,
    );
    if (hasCondition(current, 'Established')) this.#serve(current, false);
  }

  /** @returns the definition with that status; the same object if nothing changed */
  async #setStatus(
    definition: Definition,
    conditions: readonly NewCondition[],
    acceptedNames: CustomResourceDefinitionNames = definition.status.acceptedNames,
  ): Promise<Definition> {
    const set = ({ status }: Definition): void => {
      status.acceptedNames = acceptedNames;
      for (const next of conditions) status.conditions = withCondition(status.conditions, next, this.#clock.now());
    };
    const wanted = { ...definition, status: { ...definition.status } };
    set(wanted);
    if (equalJson(wanted.status, definition.status)) return definition;
    return this.#change(definition, 'status', set);
  }

  /** @throws ApiError 409 if the store has another version of the definition, or another definition */
  async #change(seen: Definition, subresource: string, change: (definition: Definition) => void): Promise<Definition> {
    const { name = '', uid, resourceVersion } = seen.metadata;
    const { object } = await this.#resource.modify(CONTEXT, '', name, subresource, (current) => {
      change(current);
      Object.assign(current.metadata, { uid, resourceVersion });
    });
    return object;
  }

  #serve(definition: Definition, terminating: boolean): void {
    const { spec, status, metadata } = definition;
    const fingerprint = jsonText([spec, status.acceptedNames]);
    const before = this.#served.get(metadata.name!);
    if (before?.fingerprint === fingerprint && before.terminating === terminating) return;
    const { kinds } = this.#options;
    const { group } = spec;
    const { plural } = spec.names;
    kinds.remove(group, plural);
    kinds.add(...customKinds(definition, terminating, this.#webhooks));
    const dir = storageDirOf(definition);
    this.#served.set(metadata.name!, { group, plural, dir, fingerprint, terminating, uid: metadata.uid });
    // An open watch would go on pruning and defaulting its objects by the old schema.
    if (before !== undefined && before.fingerprint !== fingerprint) this.#options.endWatches?.(dir);
    this.#options.onKindsChanged?.();
  }

  async #unserve(name: string): Promise<void> {
    const served = this.#served.get(name);
    if (served === undefined) return;
    this.#served.delete(name);
    this.#options.kinds.remove(served.group, served.plural);
    this.#options.onKindsChanged?.();
    await this.#options.close?.(served.dir);
  }

  #terminate(definition: Definition): void {
    // A definition that was never established has no objects, and its names may belong to another one.
    if (hasCondition(definition, 'Established')) this.#serve(definition, true);
    this.#sweeps.add(definition.metadata.name!);
  }

  /** Deletes the objects of a terminating definition, and then its finalizer. */
  async #finalize(name: string): Promise<void> {
    const seen = this.definitions.get('', name);
    if (seen?.metadata.deletionTimestamp === undefined || !seen.metadata.finalizers?.includes(CLEANUP_FINALIZER))
      return;
    const message = 'CustomResource deletion is in progress';
    const inProgress = { type: 'Terminating', status: 'True', reason: 'InstanceDeletionInProgress', message } as const;
    const definition = await this.#setStatus(seen, [inProgress]);
    if (hasCondition(definition, 'Established')) {
      // The sweep would otherwise open the prefix again, with a scope that the next definition may not have.
      if (this.#served.get(name)?.uid !== definition.metadata.uid) return;
      const isEmpty = await sweep(definition, this.#options.resources, this.#webhooks);
      if (!isEmpty) return this.#sweeps.addAfter(name, TERMINATING_POLL_MS);
    }
    await this.#change(definition, '', ({ metadata }) => {
      metadata.finalizers = metadata.finalizers?.filter((one) => one !== CLEANUP_FINALIZER) ?? [];
    });
  }
}
