/**
 * Controller of CustomResourceDefinitions: accepts their names, sets their conditions, serves their kinds, and deletes
 * their objects before a definition goes. Every server runs one, and all reach the same result.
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

/** Interval at which a terminating definition checks for remaining objects, ms. */
const TERMINATING_POLL_MS = 1000;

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
  readonly #queue: WorkQueue;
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
    this.definitions = new WatchedKind(this.#resource, options);
    this.#clock = options.clock ?? REAL_CLOCK;
    this.#webhooks = options.webhooks ?? new WebhookClient();
    this.#queue = new KeyQueue('customresourcedefinitions', this.#clock, options.log);
  }

  /** Resolves when the existing definitions are served. @param ms longest wait for their list */
  async start(ms = 5000): Promise<boolean> {
    const synced = await this.definitions.start().whenSynced(ms);
    for (const { metadata } of [...this.definitions.list()]) await this.#sync(metadata.name!);
    this.definitions.onChange((object, old) => {
      for (const name of this.#affected((object ?? old)!, object === null)) this.#queue.add(name);
    });
    this.#queue.run(1, (name) => this.#sync(name));
    return synced;
  }

  stop(): void {
    void this.#queue.shutDown();
    this.definitions.stop();
    this.#webhooks.stop();
  }

  /** Resolves when this server serves a definition that it has marked as established, and at once for any other name. */
  async whenServed(name: string): Promise<void> {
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

  async #sync(name: string): Promise<void> {
    try {
      const again = await this.#reconcile(name);
      if (again !== undefined) this.#queue.addAfter(name, again);
    } catch (error) {
      // Conflicts are expected: the retry reads the definition again.
      if (!(error instanceof ApiError && error.reason === 'Conflict')) {
        this.#options.log.warn('definition not served yet', { name, error: String(error) });
      }
      this.#queue.addRateLimited(name);
    }
  }

  /** @returns ms until the next check, if one is needed */
  async #reconcile(name: string): Promise<number | undefined> {
    const definition = this.definitions.get('', name);
    // A definition may have been deleted and installed again since the last look, with another scope for example.
    if (this.#served.get(name)?.uid !== definition?.metadata.uid) await this.#unserve(name);
    if (definition === undefined) return undefined;
    if (definition.metadata.deletionTimestamp !== undefined) return this.#terminate(definition);
    const established = this.#establish(definition);
    this.#establishing = { name, done: Promise.allSettled([established]) };
    await established;
    return undefined;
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
    const { object } = await this.#resource.modify(CONTEXT, '', definition.metadata.name!, 'status', set);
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

  /** @returns ms until the next check, while objects with finalizers remain */
  async #terminate(definition: Definition): Promise<number | undefined> {
    if (!definition.metadata.finalizers?.includes(CLEANUP_FINALIZER)) return undefined;
    const going = 'CustomResource deletion is in progress';
    await this.#setStatus(definition, [
      { type: 'Terminating', status: 'True', reason: 'InstanceDeletionInProgress', message: going },
    ]);
    // A definition that was never established has no objects, and its names may belong to another one.
    if (hasCondition(definition, 'Established')) {
      this.#serve(definition, true);
      if (!(await this.#deleteObjects(definition))) return TERMINATING_POLL_MS;
    }
    try {
      await this.#resource.modify(CONTEXT, '', definition.metadata.name!, '', ({ metadata }) => {
        metadata.finalizers = metadata.finalizers?.filter((one) => one !== CLEANUP_FINALIZER) ?? [];
      });
    } catch (error) {
      // Another server completed the deletion first.
      if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
    }
    return undefined;
  }

  /** @returns whether no object is left */
  async #deleteObjects(definition: Definition): Promise<boolean> {
    const stored = definition.spec.versions.map((version) => ({ ...version, served: version.storage }));
    const [kind] = customKinds({ ...definition, spec: { ...definition.spec, versions: stored } }, true, this.#webhooks);
    const resource = this.#options.resources.of(kind!);
    const everything = { namespace: '' };
    await resource.deleteCollection(CONTEXT, {}, everything, 'admitted');
    return (await resource.list(everything)).items.length === 0;
  }
}
