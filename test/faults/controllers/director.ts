import { inspect } from 'node:util';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { DeleteQuery } from '../../../src/kube/kit/api.js';
import { configMapOf, containersOf, SERVICE, SHOP, WIDGET_CRD, workloadManifest } from './manifests.js';
import { imageOf, isActive, NAMESPACE, nameOf, titleOf } from './objects.js';
import type { Action, Fault, Scenario } from './scenario.js';
import { create, ignoreTooLate, resourceOf } from './world/client.js';
import type { World } from './world/world.js';

/** Admission rejects all pods of the scenarios in a namespace that enforces the level `restricted`. */
const POD_SECURITY = 'pod-security.kubernetes.io/enforce';

const inWords = (value: object): string =>
  inspect(JSON.parse(JSON.stringify(value)), { depth: 6, compact: true, breakLength: Infinity });

/** Takes the steps of a scenario. A step that does not apply, such as the rollout of a Job, does nothing. */
export class Director {
  readonly #world: World;
  readonly #scenario: Scenario;
  readonly #manifests: KubeObject[];
  #rollouts = 0;

  constructor(world: World, scenario: Scenario) {
    this.#world = world;
    this.#scenario = scenario;
    this.#manifests = scenario.workloads.map((workload, i) => workloadManifest(workload, 'ab'[i]!));
  }

  async takeSteps(): Promise<void> {
    const { loop, user, history, network } = this.#world;
    const { steps, hasService, forbidsPods, slowMethod, fault } = this.#scenario;
    if (this.#manifests.some(({ kind }) => kind === 'Widget')) await create(user, WIDGET_CRD);
    if (forbidsPods) await this.#act({ does: 'forbid new pods' }, SHOP);
    await loop.sleep(5000);
    if (slowMethod !== null) {
      history.note(`fault: the controllers' ${slowMethod} requests are slow`);
      network.slowDown(slowMethod, Infinity);
    }
    this.#inject(fault, this.#manifests[0]!);
    for (const manifest of [...(hasService ? [SERVICE] : []), ...this.#manifests]) await this.#create(manifest);
    for (const step of steps) {
      await loop.sleep(step.afterMs);
      const manifest = this.#manifests[step.workload] ?? this.#manifests[0]!;
      this.#inject(step.fault, manifest);
      await this.#act(step.action, manifest).catch(ignoreTooLate);
    }
  }

  async heal(): Promise<void> {
    const { history, kubelets } = this.#world;
    history.note('the faults have stopped, and all pods may become ready');
    kubelets.heal();
    for (const object of history.all()) {
      if (object.spec?.paused || object.spec?.suspend) await this.#togglePause(object);
      if (object.metadata.labels?.[POD_SECURITY]) await this.#label(object, { [POD_SECURITY]: null });
    }
  }

  #inject(fault: Fault | null, { kind }: KubeObject): void {
    const { history, network } = this.#world;
    if (fault === null) return;
    if ('skips' in fault) return void network.writeFaults.push({ ...fault });
    if (fault.does === 'slow') {
      const creator = { Deployment: 'replicaset', Widget: 'garbage-collector' }[kind] ?? kind.toLowerCase();
      const name = fault.controller === 'creator' ? creator : fault.controller;
      const actor = name === 'scheduler' ? name : `${name}-controller`;
      history.note(`fault: the requests of ${actor} are slow for ${fault.forMs} ms`);
      return network.slowDown(actor, fault.forMs);
    }
    const plurals: Record<string, string> = {
      workload: `${kind.toLowerCase()}s`,
      revisions: { Deployment: 'replicasets', Widget: 'configmaps', Job: 'pods' }[kind] ?? 'controllerrevisions',
    };
    const plural = plurals[fault.informer] ?? fault.informer;
    const losesEvents = fault.does === 'relist';
    history.note(
      `fault: the informer of ${plural} ${losesEvents ? 'misses all events' : 'lags'} for ${fault.forMs} ms`,
    );
    network.stall(plural, fault.forMs, { losesEvents });
  }

  async #act(action: Action, manifest: KubeObject): Promise<void> {
    switch (action.does) {
      case 'create':
        return this.#create(manifest);
      case 'delete':
      case 'delete the Service': {
        const target = action.does === 'delete' ? manifest : SERVICE;
        await this.#delete(target, { propagationPolicy: action.propagationPolicy });
        if (!action.createsAgain) return;
        await this.#world.loop.sleep(100);
        return this.#create(target);
      }
      case 'delete the CRD':
        return this.#delete(WIDGET_CRD);
      case 'delete the namespace':
        return this.#delete(SHOP);
      case 'forbid new pods':
        return this.#label(SHOP, { [POD_SECURITY]: 'restricted' });
      case 'strike a pod':
        return this.#strikePod(action);
      case 'strike a node':
        return this.#strikeNode(action);
      default:
        return this.#edit(action, manifest);
    }
  }

  async #edit(action: Action, { kind, metadata }: KubeObject): Promise<void> {
    const { history } = this.#world;
    const workload = history.named(kind, metadata.name!);
    if (workload === undefined || kind === 'Widget') return;
    if (action.does === 'pause or resume') return this.#togglePause(workload);
    if (action.does === 'scale') {
      if (kind !== 'DaemonSet')
        await this.#setSpec(workload, { [kind === 'Job' ? 'parallelism' : 'replicas']: action.replicas });
      return;
    }
    const earlier = history
      .versionsOf(workload.metadata.uid!)
      .map(imageOf)
      .findLast((image) => image !== imageOf(workload));
    const image = action.does === 'roll out' ? `app:v${++this.#rollouts}-${action.readiness}` : earlier;
    if (image === undefined || kind === 'Job') return;
    const spec = { template: { spec: { containers: containersOf(kind, image) } } };
    await this.#patch(workload, { spec }, `sets the image ${image}`);
  }

  async #togglePause(workload: KubeObject): Promise<void> {
    const field = { Deployment: 'paused', Job: 'suspend' }[workload.kind];
    if (field !== undefined) await this.#setSpec(workload, { [field]: !workload.spec[field] });
  }

  async #strikePod({ pod: index, fate }: Action & { does: 'strike a pod' }): Promise<void> {
    const { history, kubelets, user } = this.#world;
    const pods = history.all('Pod').filter((pod) => isActive(pod) && (pod.spec.nodeName || fate.startsWith('is ')));
    const pod = pods[index % pods.length];
    if (pod === undefined) return;
    if (fate === 'is deleted by force') return this.#delete(pod, { gracePeriodSeconds: 0 });
    if (fate === 'loses its labels') {
      // A StatefulSet could never replace the pod, which would keep its name.
      return pod.spec.hostname ? undefined : this.#label(pod, { app: null, tier: null });
    }
    history.note(`${titleOf(pod)} ${fate}`);
    history.disturb();
    if (fate !== 'is evicted') {
      return kubelets.report(pod, ({ fails: 'Failed', exits: 'Succeeded', 'turns unready': 'Running' } as const)[fate]);
    }
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: nameOf(pod) } };
    await resourceOf(user, pod).post(NAMESPACE, nameOf(pod), 'eviction', eviction);
  }

  async #strikeNode({ node: name, fate }: Action & { does: 'strike a node' }): Promise<void> {
    const { history, kubelets } = this.#world;
    const node = history.named('Node', name);
    if (node === undefined) return;
    if (fate === 'is deleted') return this.#delete(node);
    if (fate === 'changes its pool')
      return this.#label(node, { pool: node.metadata.labels?.pool === 'main' ? 'spare' : 'main' });
    history.note(`${titleOf(node)} ${fate}`);
    kubelets.silent.add(name);
  }

  async #create(manifest: KubeObject): Promise<void> {
    const { history, user } = this.#world;
    const { template, selector: _, ...spec } = manifest.spec;
    const created = await create(user, manifest);
    history.note(`the user creates ${titleOf(manifest)} ${inWords({ ...spec, image: template && imageOf(manifest) })}`);
    for (let i = 0; i < (spec.configMaps ?? 0); i++) {
      // The third ConfigMap has a second owner, which may outlive the first.
      await create(user, configMapOf([created, ...(i === 2 ? history.all('Node').slice(-1) : [])]));
    }
  }

  async #delete(object: KubeObject, query: DeleteQuery = {}): Promise<void> {
    const { history, user } = this.#world;
    await resourceOf(user, object).delete(object.metadata.namespace ?? '', nameOf(object), query);
    history.note(`the user deletes ${titleOf(object)} ${inWords(query)}`);
  }

  #setSpec(workload: KubeObject, spec: object): Promise<void> {
    return this.#patch(workload, { spec }, `sets ${inWords(spec)}`);
  }

  #label(object: KubeObject, labels: object): Promise<void> {
    return this.#patch(object, { metadata: { labels } }, `sets the labels ${inWords(labels)}`);
  }

  async #patch(object: KubeObject, patch: object, words: string): Promise<void> {
    const { history, user } = this.#world;
    await resourceOf(user, object).patch(object.metadata.namespace ?? '', nameOf(object), 'merge', patch);
    history.note(`the user ${words} of ${titleOf(object)}`);
  }
}
