/** Gives the cases to the nodes of a cluster, and reads what becomes of them. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { ApiClient } from '../../../../src/kube/kit/api.js';
import { CONFIG_MAPS, EVENTS, NODES, PODS, SECRETS } from '../../../../src/kube/kit/index.js';
import { until } from '../../../support/time/until.js';
import { PATIENT } from '../hosts/host-cluster.js';
import type { Case, Change } from './cases.js';
import { DATA, podOf } from './cases.js';
import { outcomeOf } from './outcome.js';

/** Outcomes by the name of the pod. */
export type Outcomes = Record<string, string>;
/** `before` has the pods that come first: those that will be changed, and neighbours. `after` has all. */
export type Round = 'before' | 'after';

export const RECORD = new URL('outcomes.yaml', DATA);
export const readRecord = (): Record<Round, Outcomes> => parse(readFileSync(RECORD, 'utf8'));

const NAMESPACE = 'default';

export class Play {
  readonly #client: ApiClient;
  readonly #nodes: readonly string[];
  readonly #cases: readonly Case[];

  /** @param nodes are of one kind, and share the pods */
  constructor(client: ApiClient, nodes: readonly string[], cases: readonly Case[]) {
    this.#client = client;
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
    await Promise.all(
      this.#cases.map(async (one) => {
        if (one.change) await this.#create(one, this.#nodeOf(one));
        if (one.neighbour) await this.#create({ ...one.neighbour, name: `${one.name}-neighbour` }, this.#nodeOf(one));
      }),
    );
  }

  /**
   * Starts the round `after`.
   * @param batchSize new pods that are created together. The next ones wait until each has an event.
   */
  async goOn(batchSize = this.#cases.length): Promise<void> {
    await Promise.all(this.#cases.map(({ name, change }) => change && this.#change(name, change)));
    const waiting = this.#cases.filter((one) => !one.change);
    while (waiting.length > 0) {
      const batch = waiting.splice(0, batchSize);
      await Promise.all(batch.map((one) => this.#create(one, this.#nodeOf(one))));
      if (waiting.length > 0)
        await until(() => this.#haveEvents(batch), 'the events', PATIENT.timeout, PATIENT.interval);
    }
  }

  async outcomes(): Promise<Outcomes> {
    const pods = await this.#client.resource(PODS).list(NAMESPACE);
    const events = await this.#client.resource(EVENTS).list(NAMESPACE);
    return Object.fromEntries(
      pods.items.map((pod) => {
        const { name = '' } = pod.metadata;
        return [name, outcomeOf(pod, events.items, this.#cases.find((one) => one.name === name)?.ignoredEvents)];
      }),
    );
  }

  async #haveEvents(cases: readonly Case[]): Promise<boolean> {
    const { items } = await this.#client.resource(EVENTS).list(NAMESPACE);
    return cases.every(({ name }) => items.some(({ involvedObject }) => involvedObject.name === name));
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
