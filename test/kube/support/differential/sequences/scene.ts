/** The namespace of one sequence on one server, with the watches on it. */
import { isDeepStrictEqual } from 'node:util';
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Answer, Server, Watch } from '../servers.js';
import { waitFor } from '../servers.js';
import type { Recorded, Recorder } from './recorder.js';

export type Plural = 'configmaps' | 'pods' | 'deployments' | 'poddisruptionbudgets' | 'widgets';

/** All that a step has caused. */
export interface Outcome {
  readonly answer: Answer | undefined;
  readonly reviews: Recorded[];
  readonly events: Loose[];
}

export interface Step {
  /** `pods a: evict, dry run` */
  readonly name: string;
  /** Resources whose objects it may change. */
  readonly touches: readonly Plural[];
  /** @returns the answer to compare, if it has one */
  run(scene: Scene): Promise<Answer | undefined>;
}

/** Leaves out managedFields, which the test of single objects compares. */
export const withoutManagers = <T>(value: T): T =>
  JSON.parse(JSON.stringify(value, (name, field) => (name === 'managedFields' ? undefined : field)));

/** Whether an event changes more than managedFields. kube-apiserver writes an object again for a new time in them. */
function isChange({ type, object }: Loose, earlier: readonly Loose[]): boolean {
  const bare = (one: Loose) => withoutManagers({ ...one, metadata: { ...one.metadata, resourceVersion: '' } });
  const before = earlier.findLast((event) => event.object.metadata.name === object.metadata.name);
  return type !== 'MODIFIED' || !isDeepStrictEqual(bare(object), bare(before.object));
}

export class Scene {
  readonly server: Server;
  readonly recorder: Recorder;
  /** Name of the namespace, and of all else that belongs to the sequence. */
  readonly name: string;
  readonly #watches = new Map<Plural, { watch: Watch; reported: number }>();

  constructor(server: Server, recorder: Recorder, name: string) {
    this.server = server;
    this.recorder = recorder;
    this.name = name;
  }

  /** Group of the sequence's CRDs. */
  get group(): string {
    return `${this.name}.example.com`;
  }

  /** Key of its reviews in the recorder. */
  get owner(): string {
    return `${this.name}-${this.server.port}`;
  }

  apiVersion(plural: string): string {
    const groups: Loose = { deployments: 'apps', poddisruptionbudgets: 'policy', leases: 'coordination.k8s.io' };
    const group = ['widgets', 'limits'].includes(plural) ? this.group : groups[plural];
    return group === undefined ? 'v1' : `${group}/v1`;
  }

  path(plural: string): string {
    const version = this.apiVersion(plural);
    return `/${version === 'v1' ? 'api' : 'apis'}/${version}/namespaces/${this.name}/${plural}`;
  }

  /** A request that prepares something, and so has to succeed. */
  async must(...request: Parameters<Server['call']>): Promise<void> {
    const { code, body } = await this.server.call(...request);
    if (code < 200 || code >= 300) throw new Error(`${request[0]} ${request[1]}: ${code} ${body.message}`);
  }

  async play({ touches, run }: Step): Promise<Outcome> {
    for (const plural of touches) await this.#watch(plural);
    const answer = await run(this);
    const events = [];
    for (const plural of touches) events.push(...(await this.#newEvents(plural)));
    return { answer, reviews: this.recorder.take(this.owner), events };
  }

  /** Waits until the server ends the watch, as it must after the CRD was changed or deleted. */
  async watchEnds(plural: Plural): Promise<void> {
    await waitFor(`the end of the watch of ${plural}`, async () => this.#watches.get(plural)?.watch.hasEnded ?? true);
  }

  close(): void {
    for (const { watch } of this.#watches.values()) watch.stop();
  }

  /** A new watch begins with the present objects, which then count as events of the step. */
  async #watch(plural: Plural): Promise<void> {
    if (this.#watches.get(plural)?.watch.hasEnded === false) return;
    const watch = await this.server.watch(this.path(plural));
    if (watch === undefined) this.#watches.delete(plural);
    else this.#watches.set(plural, { watch, reported: 0 });
  }

  /** Waits until the events of the watch add up to the stored objects. */
  async #newEvents(plural: Plural): Promise<Loose[]> {
    const watched = this.#watches.get(plural);
    if (watched === undefined) return [];
    const { events } = watched.watch;
    if (!watched.watch.hasEnded) {
      const { items } = (await this.server.call('GET', this.path(plural))).body;
      const versions = (objects: Loose[]) => String(objects.map(({ metadata }) => metadata.resourceVersion).sort());
      await waitFor(`the events of ${plural}`, async () => {
        const last = new Map(events.map((event) => [event.object.metadata.name, event]));
        const alive = [...last.values()].filter(({ type }) => type !== 'DELETED');
        return versions(alive.map(({ object }) => object)) === versions(items);
      });
    }
    const fresh = events.filter((event, i) => i >= watched.reported && isChange(event, events.slice(0, i)));
    watched.reported = events.length;
    return fresh;
  }
}
