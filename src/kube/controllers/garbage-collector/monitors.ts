/** Watches every deletable resource that discovery lists, including custom resources that are added or removed. */

import type { KubeObject } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';
import type { ControllerContext, Gvr, Informer } from '../../kit/api.js';
import type { ServedResource } from '../../kit/discovery.js';
import { discoverResources } from '../../kit/discovery.js';
import type { Source } from '../../kit/index.js';
import { ListWatchInformer } from '../../kit/informer.js';
import * as shared from '../../kit/resources.js';
import { lacksSome } from '../unreadable.js';
import type { OwnerGraph } from './graph.js';

const REFRESH_MS = 30_000;
/** Delay between the change of a CustomResourceDefinition and the next discovery, which shows it late. */
const SETTLE_MS = 250;
/** Longest wait for the first lists: a resource that does not answer must not stop all garbage collection. */
const SYNC_MS = 10_000;
const CUSTOM_DEFINITIONS: Gvr = { group: 'apiextensions.k8s.io', version: 'v1', plural: 'customresourcedefinitions' };
/** Resources with a shared informer, which other controllers use anyway. */
const SHARED = new Set(Object.values(shared).map(nameOf));

interface Monitor {
  readonly resource: ServedResource;
  readonly informer: Informer;
  readonly stop: () => void;
  /** Whether a CustomResourceDefinition has been seen for the resource. */
  isCustom?: boolean;
}

export class Monitors implements Source {
  readonly #context: ControllerContext;
  readonly #graph: OwnerGraph;
  readonly #monitors = new Map<string, Monitor>();
  readonly #byKind = new Map<string, ServedResource>();
  readonly #definitions: Informer;
  #timer: unknown = null;
  #refreshing: Promise<void> | null = null;
  #stopped = false;

  constructor(context: ControllerContext, graph: OwnerGraph) {
    this.#context = context;
    this.#graph = graph;
    this.#definitions = context.informers.of(CUSTOM_DEFINITIONS);
  }

  follow(): () => void {
    const soon = (definition: KubeObject) => {
      for (const monitor of this.#monitors.values()) monitor.isCustom ||= defines(definition, monitor.resource);
      this.#arm(SETTLE_MS);
    };
    const unfollow = this.#definitions.onChange({ add: soon, update: soon, delete: soon });
    return () => {
      unfollow();
      this.#stop();
    };
  }

  /** Resolves when the graph has the objects of all resources that answer. */
  async whenSynced(): Promise<void> {
    await this.refresh();
    const synced = Promise.all([...this.#monitors.values()].map(({ informer }) => informer.whenSynced()));
    const { clock } = this.#context;
    await new Promise<void>((resolve) => {
      const timer = clock.setTimeout(resolve, SYNC_MS);
      void synced.then(() => {
        clock.clearTimeout(timer);
        resolve();
      });
    });
  }

  #stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) this.#context.clock.clearTimeout(this.#timer);
    for (const monitor of this.#monitors.values()) monitor.stop();
    this.#monitors.clear();
  }

  /** Finds the resource for the kind of an owner reference, in any version of its group. */
  resourceOf(apiVersion: string, kind: string): ServedResource | undefined {
    return this.#byKind.get(`${parseApiVersion(apiVersion).group}/${kind}`);
  }

  /** Whether the graph lacks an object because the server cannot read it. @param namespace '' for all */
  lacksSome(namespace: string): boolean {
    return [...this.#monitors.values()].some(({ informer }) => lacksSome(informer, namespace));
  }

  /** Runs discovery now. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = null;
      this.#arm(REFRESH_MS);
    });
    return this.#refreshing;
  }

  #arm(ms: number): void {
    if (this.#stopped) return;
    const { clock } = this.#context;
    if (this.#timer !== null) clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => void this.refresh(), ms);
  }

  async #refresh(): Promise<void> {
    const { client, log } = this.#context;
    try {
      const { resources, failures } = await discoverResources(client);
      if (this.#stopped) return;
      for (const failure of failures) log.warn('resources that cannot be discovered are not collected', { failure });
      const served = new Set<string>();
      for (const resource of resources) {
        const { gvr, kind, verbs } = resource;
        const name = nameOf(gvr);
        served.add(name);
        if (verbs.includes('get')) this.#byKind.set(`${gvr.group}/${kind}`, resource);
        if (gvr.plural === 'events' || !['list', 'watch', 'delete'].every((verb) => verbs.includes(verb))) continue;
        if (!this.#monitors.has(name)) this.#monitors.set(name, this.#monitor(resource));
      }
      // After a partial discovery, a missing resource may still exist.
      if (failures.length === 0) for (const name of this.#monitors.keys()) if (!served.has(name)) this.#drop(name);
    } catch (err) {
      log.warn('discovery failed', { error: (err as Error).message });
    }
  }

  #monitor(resource: ServedResource): Monitor {
    const { informers, client, clock, log, random } = this.#context;
    const handler = {
      add: (object: KubeObject) => this.#graph.put(object),
      update: (_old: KubeObject, object: KubeObject) => this.#graph.put(object),
      delete: (object: KubeObject) => this.#graph.remove(object.metadata.uid ?? ''),
    };
    if (SHARED.has(nameOf(resource.gvr))) {
      const informer = informers.of(resource.gvr);
      return { resource, informer, stop: informer.onChange(handler) };
    }
    const informer = new ListWatchInformer({ client: client.resource(resource.gvr), clock, log, random });
    informer.onChange(handler);
    informer.start();
    return { resource, informer, stop: () => void informer.stop() };
  }

  #drop(name: string): void {
    const { resource, stop, informer, isCustom } = this.#monitors.get(name)!;
    stop();
    this.#monitors.delete(name);
    const { gvr, kind } = resource;
    this.#byKind.delete(`${gvr.group}/${kind}`);
    // Only a deleted definition proves that the objects are gone. Any other resource may be served again.
    if (!isCustom || this.#definitions.list().some((definition) => defines(definition, resource))) return;
    for (const { metadata } of informer.list()) this.#graph.remove(metadata.uid ?? '');
  }
}

function defines({ spec }: KubeObject, { gvr, kind }: ServedResource): boolean {
  return spec.group === gvr.group && spec.names.kind === kind;
}

function nameOf({ group, version, plural }: Gvr): string {
  return `${group}/${version}/${plural}`;
}
