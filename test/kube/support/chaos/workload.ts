import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { ApiClientOptions, Gvr } from '../../../../src/kube/kit/index.js';
import {
  CONFIG_MAPS,
  DEPLOYMENTS,
  isAlreadyExists,
  isNotFound,
  JOBS,
  NAMESPACES,
  PODS,
  REPLICA_SETS,
  SERVICES,
  STATEFUL_SETS,
} from '../../../../src/kube/kit/index.js';
import { randomFrom } from '../../../support/chaos/random.js';
import { sleep } from '../../../support/servers/member-process.js';
import { configMap, deployment, job, NAMESPACE, service, statefulSet } from './manifests.js';
import { SteadyClient, UnknownOutcome } from './steady-client.js';
import { TrackedObject } from './tracked-object.js';

export interface WorkloadOptions {
  readonly servers: readonly ApiClientOptions[];
  readonly seed: number;
  readonly deployments: number;
  readonly statefulSets: number;
  readonly jobs: number;
  /** Clients rest so many times as long as usual. Default 1. */
  readonly pace?: number;
}

const JOBS_KEPT = 3;
const REPLICAS_MAX = 4;
const POLICIES = ['Background', 'Foreground'] as const;

type Random = (n: number) => number;

/** Clients that create, scale, update, roll back and delete their own objects. */
export class Workload {
  /** Every object that was ever created. */
  readonly kept: TrackedObject[] = [];
  readonly problems: string[] = [];
  /** Steps that were done. */
  steps = 0;
  readonly #options: WorkloadOptions;
  readonly #clients: SteadyClient[] = [];
  readonly #actors: Promise<void>[] = [];
  #stopping = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    const client = this.#client();
    const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } };
    for (let made = false; !made; ) {
      try {
        await client.write(NAMESPACES, (all) => all.create('', namespace));
        made = true;
      } catch (err) {
        made = isAlreadyExists(err);
        if (!made && !(err instanceof UnknownOutcome)) throw err;
      }
    }
    const { deployments, statefulSets, jobs } = this.#options;
    for (let i = 1; i <= deployments; i++) this.#act(`web${i}`, (actor) => this.#sets(actor, DEPLOYMENTS, deployment));
    for (let i = 1; i <= statefulSets; i++)
      this.#act(`db${i}`, (actor) => this.#sets(actor, STATEFUL_SETS, statefulSet));
    for (let i = 1; i <= jobs; i++) this.#act(`task${i}`, (actor) => this.#jobs(actor));
    this.#act('note', (actor) => this.#notes(actor));
  }

  /** Finishes the running steps, so that the last write of each object is acknowledged. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#actors);
    // A create whose answer was lost may have arrived behind the deletion.
    for (const one of this.kept) if (one.removed && one.unsure) await one.remove();
    for (const client of this.#clients) client.close();
  }

  #client(): SteadyClient {
    const client = new SteadyClient(this.#options.servers, this.#clients.length);
    this.#clients.push(client);
    return client;
  }

  #act(name: string, live: (actor: Actor) => Promise<void>): void {
    const random = randomFrom(this.#options.seed * 1009 + this.#actors.length);
    const actor: Actor = {
      name,
      random,
      client: this.#client(),
      pause: async (ms) => {
        this.steps++;
        await sleep((ms / 2 + random(ms)) * (this.#options.pace ?? 1));
        return !this.#stopping;
      },
    };
    this.#actors.push(
      live(actor).catch((err: Error) => {
        this.problems.push(`${name} was refused: ${err.stack}`);
      }),
    );
  }

  async #make(actor: Actor, gvr: Gvr, object: KubeObject): Promise<TrackedObject> {
    const kept = new TrackedObject(actor.client, gvr, object, (text) => this.problems.push(text));
    this.kept.push(kept);
    await kept.create(object);
    return kept;
  }

  /** A Deployment or StatefulSet after the other, each with its Service. */
  async #sets(actor: Actor, gvr: Gvr, manifest: typeof deployment): Promise<void> {
    const { name, random, client, pause } = actor;
    for (let round = 1; ; round++) {
      const title = `${name}-${round}`;
      const front = await this.#make(
        actor,
        SERVICES,
        service(title, (['ClusterIP', 'NodePort', 'None'] as const)[random(3)]!),
      );
      const set = await this.#make(actor, gvr, manifest(title, 1 + random(REPLICAS_MAX), 'app:1'));
      let image = 1;
      for (let left = 4 + random(20); left > 0; left--) {
        if (!(await pause(1500))) return;
        switch (random(6)) {
          case 0:
          case 1:
            await set.change(({ spec }) => void (spec.replicas = random(REPLICAS_MAX + 1)));
            break;
          case 2:
          case 3:
            image++;
            await set.change(({ spec }) => void (spec.template.spec.containers[0].image = `app:${image}`));
            break;
          case 4:
            await this.#rollBack(actor, set);
            break;
          default:
            await this.#dropPod(client, title, random);
        }
      }
      await set.remove({ propagationPolicy: POLICIES[random(2)]! });
      await front.remove();
      if (!(await pause(1000))) return;
    }
  }

  /** As `kubectl rollout undo` does it: the template of an older ReplicaSet. */
  async #rollBack({ client, random }: Actor, set: TrackedObject): Promise<void> {
    if (set.gvr !== DEPLOYMENTS) return;
    const { items } = await client.read(REPLICA_SETS, (all) =>
      all.list(NAMESPACE, { labelSelector: `app=${set.name}` }),
    );
    const old = items[random(items.length)];
    if (old === undefined) return;
    const template = structuredClone(old.spec.template);
    delete template.metadata.labels['pod-template-hash'];
    await set.change(({ spec }) => void (spec.template = template));
  }

  async #dropPod(client: SteadyClient, app: string, random: Random): Promise<void> {
    const { items } = await client.read(PODS, (all) => all.list(NAMESPACE, { labelSelector: `app=${app}` }));
    const pod = items[random(items.length)];
    if (pod === undefined) return;
    try {
      await client.write(PODS, (all) => all.delete(NAMESPACE, pod.metadata.name ?? ''));
    } catch (err) {
      if (!isNotFound(err) && !(err instanceof UnknownOutcome)) throw err;
    }
  }

  async #jobs(actor: Actor): Promise<void> {
    const { name, random, pause } = actor;
    const running: TrackedObject[] = [];
    for (let round = 1; await pause(4000); round++) {
      running.push(await this.#make(actor, JOBS, job(`${name}-${round}`, 1 + random(4), 1 + random(3))));
      if (running.length <= JOBS_KEPT) continue;
      const [gone] = running.splice(random(running.length), 1);
      await gone!.remove({ propagationPolicy: POLICIES[random(2)]! });
    }
  }

  /** Makes many small writes, which are the most likely to reveal a lost one. */
  async #notes(actor: Actor): Promise<void> {
    const notes: TrackedObject[] = [];
    for (let round = 1; await actor.pause(200); round++) {
      if (notes.length < 20) notes.push(await this.#make(actor, CONFIG_MAPS, configMap(`note-${round}`)));
      else await notes[actor.random(notes.length)]!.change((map) => void (map.data = { round: String(round) }));
    }
  }
}

interface Actor {
  readonly name: string;
  readonly random: Random;
  readonly client: SteadyClient;
  /** About so long, in ms. @returns whether to go on */
  pause(ms: number): Promise<boolean>;
}
