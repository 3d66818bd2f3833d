/** Gives the cases to the nodes of a cluster, and reads what becomes of them. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { Event, Pod } from '../../../../src/kube/api/api-types.js';
import type { ApiClient, ControllerContext } from '../../../../src/kube/kit/api.js';
import { CONFIG_MAPS, EVENTS, NODES, PODS, SECRETS } from '../../../../src/kube/kit/index.js';
import { until } from '../../../support/time/until.js';
import { PATIENT } from '../hosts/host-cluster.js';
import type { Case, Change } from './cases.js';
import { DATA, podOf } from './cases.js';
import { isTrue, outcomeOf, stepOf } from './outcome.js';

/** Outcomes by the name of the pod. */
export type Outcomes = Record<string, string>;
/** `before` has the pods that come first: those that will be changed, and neighbours. `after` has all. */
export type Round = 'before' | 'after';

export const RECORD = new URL('outcomes.yaml', DATA);
export const readRecord = (): Record<Round, Outcomes> => parse(readFileSync(RECORD, 'utf8'));

const NAMESPACE = 'default';
const POLL_MS = 200;

/** For as long as such a pod exists, a process node forks for its exec probe, or scans /proc for its memory limit. */
const isCostly = (one: Case): boolean => /Probe":\{"exec"|"limits"/.test(JSON.stringify(one));

export class Play {
  readonly #client: ApiClient;
  readonly #nodes: readonly string[];
  readonly #cases: readonly Case[];
  /** Pods and events are watched: a watch misses no status, and costs the server less than repeated lists. */
  readonly #informers: ControllerContext['informers'];
  readonly #batchSize: number;
  readonly #steps = new Map<string, string[]>();

  /**
   * @param nodes are of one kind, and share the pods
   * @param batchSize pods that are created together. The next ones wait until each has started or has a warning.
   */
  constructor(
    { client, informers }: ControllerContext,
    nodes: readonly string[],
    cases: readonly Case[],
    batchSize: number,
  ) {
    this.#client = client;
    this.#informers = informers;
    this.#batchSize = batchSize;
    informers.of(PODS).onChange({ update: (_, pod) => this.#noteStep(pod) });
    this.#nodes = nodes;
    this.#cases = cases;
  }

  /** Starts the round `before`. */
  async begin(): Promise<void> {
    const taints = [
      { key: 'no-schedule', effect: 'NoSchedule' },
      { key: 'no-execute', effect: 'NoExecute' },
    ];
    const marks = { metadata: { labels: { disk: 'fast' } }, spec: { taints } };
    for (const node of this.#nodes) await this.#client.resource(NODES).patch('', node, 'merge', marks);
    await this.#createConfigMap('settings');
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'password' }, stringData: { word: 'a' } };
    await this.#client.resource(SECRETS).create(NAMESPACE, secret);
    const neighbours = this.#cases.filter((one) => one.neighbour);
    for (const one of neighbours)
      await this.#create({ ...one.neighbour, name: `${one.name}-neighbour` }, this.#nodeOf(one));
    await this.#createInBatches(this.#cases.filter((one) => one.change));
    for (const { name, firstChange } of this.#cases) {
      if (firstChange === undefined) continue;
      const isReady = () => isTrue(this.#informers.of(PODS).get(NAMESPACE, name), 'Ready');
      await until(isReady, `${name} to be ready`, PATIENT.timeout, POLL_MS);
      await this.#change(name, firstChange);
    }
  }

  /** Starts the round `after`. */
  async goOn(): Promise<void> {
    for (const { name, change, showsSteps } of this.#cases) {
      if (showsSteps) this.#steps.set(name, []);
      if (change) await this.#change(name, change);
    }
    const rest = this.#cases.filter((one) => !one.change);
    await this.#createInBatches([...rest.filter((one) => !isCostly(one)), ...rest.filter(isCostly)]);
  }

  outcomes(): Outcomes {
    const events = this.#eventsByPod();
    const outcomes: Outcomes = {};
    for (const pod of this.#informers.of(PODS).list(NAMESPACE)) {
      const { name = '' } = pod.metadata;
      const outcome = outcomeOf(
        pod,
        events.get(name) ?? [],
        this.#cases.find((one) => one.name === name),
      );
      const steps = this.#steps.get(name);
      outcomes[name] = steps ? `${outcome}; steps ${steps.join(' > ')}` : outcome;
    }
    return outcomes;
  }

  #noteStep(pod: Pod): void {
    const steps = this.#steps.get(pod.metadata.name ?? '');
    if (steps !== undefined && steps.at(-1) !== stepOf(pod)) steps.push(stepOf(pod));
  }

  #eventsByPod(): Map<string, Event[]> {
    const events = new Map<string, Event[]>();
    for (const event of this.#informers.of(EVENTS).list(NAMESPACE)) {
      const { kind, name = '' } = event.involvedObject;
      if (kind === 'Pod') events.set(name, [...(events.get(name) ?? []), event]);
    }
    return events;
  }

  async #createInBatches(cases: readonly Case[]): Promise<void> {
    for (let at = 0; at < cases.length; at += this.#batchSize) {
      const batch = cases.slice(at, at + this.#batchSize);
      await Promise.all(batch.map((one) => this.#create(one, this.#nodeOf(one))));
      await until(
        () => this.#wereTried(batch),
        `the start of ${batch.map(({ name }) => name)}`,
        PATIENT.timeout,
        POLL_MS,
      );
    }
  }

  #wereTried(cases: readonly Case[]): boolean {
    const events = this.#eventsByPod();
    return cases.every(({ name }) =>
      events.get(name)?.some(({ type, reason }) => type === 'Warning' || reason === 'Started'),
    );
  }

  #nodeOf(one: Case): string {
    return this.#nodes[this.#cases.indexOf(one) % this.#nodes.length] as string;
  }

  async #create(one: Case, node: string): Promise<void> {
    const pods = this.#client.resource(PODS);
    await pods.create(NAMESPACE, podOf(one, node));
    if (!one.isBoundLater) return;
    const { name } = one;
    const binding = { apiVersion: 'v1', kind: 'Binding', metadata: { name }, target: { kind: 'Node', name: node } };
    await pods.post(NAMESPACE, name, 'binding', binding);
  }

  async #change(name: string, { patch, subresource, createConfigMap, delete: isDeleted }: Change): Promise<void> {
    const pods = this.#client.resource(PODS);
    if (patch) await pods.patch(NAMESPACE, name, 'strategic', patch, subresource ? { subresource } : {});
    if (createConfigMap) await this.#createConfigMap(createConfigMap);
    if (isDeleted) await pods.delete(NAMESPACE, name);
  }

  async #createConfigMap(name: string): Promise<void> {
    const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { word: 'a' } };
    await this.#client.resource(CONFIG_MAPS).create(NAMESPACE, configMap);
  }
}
