import { inspect } from 'node:util';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { DeleteQuery } from '../../../src/kube/kit/api.js';
import { ApiStatusError } from '../../../src/kube/kit/api-status-error.js';
import { injectFault } from './inject-fault.js';
import {
  BUILT_IN_OBJECTS,
  CORRECTIONS,
  configMapOf,
  containersOf,
  SERVICE,
  SHOP,
  WIDGET_CRD,
  workloadManifest,
} from './manifests.js';
import { imageOf, isActive, NAMESPACE, nameOf, POD_SECURITY, titleOf } from './objects.js';
import type { Scenario } from './scenarios/scenario.js';
import type { Action } from './scenarios/steps.js';
import { create, ignoreTooLate, resourceOf } from './world/client.js';
import type { World } from './world/world.js';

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
    this.#manifests = scenario.workloads.map((workload, i) => workloadManifest(workload, 'abcd'[i]!));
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
    injectFault(this.#world, fault, this.#manifests[0]!.kind);
    for (const manifest of [...(hasService ? [SERVICE] : []), ...this.#manifests]) await this.#create(manifest);
    for (const step of steps) {
      await loop.sleep(step.afterMs);
      const manifest = this.#manifests[step.workload % this.#manifests.length]!;
      injectFault(this.#world, step.fault, manifest.kind);
      await this.#act(step.action, manifest).catch(ignoreTooLate);
    }
  }

  async heal(): Promise<void> {
    const { history, kubelets } = this.#world;
    history.note('the faults have stopped, and all pods may become ready');
    kubelets.heal();
    history.protectedTitles.clear();
    for (const object of history.all()) {
      const isPaused = Boolean(object.spec?.paused || object.spec?.suspend);
      // A CronJob would never stop writing.
      const shouldPause = object.kind === 'CronJob';
      if (isPaused !== shouldPause) await this.#togglePause(object).catch(ignoreTooLate);
      if (object.kind === 'ResourceQuota') await this.#correct(object).catch(ignoreTooLate);
      if (object.metadata.labels?.[POD_SECURITY]) await this.#label(object, { [POD_SECURITY]: null });
    }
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
      case 'install the CRD again':
        return this.#reinstall(manifest);
      case 'protect':
        return this.#protect(action);
      case 'delete the namespace':
        return this.#deleteNamespace();
      case 'create the namespace':
        return this.#create(SHOP);
      case 'delete a built-in object':
        return this.#delete(BUILT_IN_OBJECTS[action.object]);
      case 'delete a claim': {
        const claims = this.#world.history.all('PersistentVolumeClaim');
        const claim = claims[action.claim % claims.length];
        return claim && this.#delete(claim);
      }
      case 'delete by force':
        await this.#delete(manifest, { propagationPolicy: 'Foreground' });
        return this.#patch(manifest, { metadata: { finalizers: null } }, 'removes the finalizers');
      case 'replace':
        return this.#replace(manifest);
      case 'correct':
        return this.#correct(manifest);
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
    if (workload === undefined) return;
    if (action.does === 'pause or resume') return this.#togglePause(workload);
    if (workload.spec.template === undefined) return;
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

  async #correct(object: KubeObject): Promise<void> {
    const spec = CORRECTIONS[object.kind];
    if (spec !== undefined) await this.#setSpec(object, spec);
  }

  /** Puts the first manifest back, as `kubectl replace` does. The object loses all that others have added to its spec and metadata. */
  async #replace(manifest: KubeObject): Promise<void> {
    const { history, user } = this.#world;
    const current = history.named(manifest.kind, nameOf(manifest));
    // A Job's selector and a claim's volume cannot be removed.
    if (current === undefined || manifest.kind === 'Job' || current.spec.volumeName) return;
    const metadata = { ...manifest.metadata, resourceVersion: current.metadata.resourceVersion! };
    await resourceOf(user, manifest).update(metadata.namespace ?? '', { ...manifest, metadata });
    history.note(`the user replaces ${titleOf(manifest)}`);
  }

  async #reinstall(widget: KubeObject): Promise<void> {
    const { loop, user, history } = this.#world;
    await this.#delete(WIDGET_CRD);
    await loop.sleep(100);
    await create(user, WIDGET_CRD);
    history.note('the user installs the CRD again');
    await loop.sleep(100);
    await this.#create(widget);
  }

  #protect({ kind, object: index }: Action & { does: 'protect' }): void {
    const { history } = this.#world;
    const objects = history.all(kind).filter(({ metadata }) => (metadata.namespace ?? NAMESPACE) === NAMESPACE);
    const object = objects[index % objects.length];
    if (object === undefined) return;
    history.protectedTitles.add(titleOf(object));
    history.note(`fault: a policy rejects each write of ${titleOf(object)} by a controller`);
  }

  /** A create is under way meanwhile, and slow admission may hold it until the namespace is gone. */
  async #deleteNamespace(): Promise<void> {
    const { loop, user } = this.#world;
    const lateCreate = create(user, configMapOf([])).catch(ignoreTooLate);
    await loop.sleep(1);
    await Promise.all([lateCreate, this.#delete(SHOP)]);
  }

  async #togglePause(workload: KubeObject): Promise<void> {
    const field = { Deployment: 'paused', Job: 'suspend', CronJob: 'suspend' }[workload.kind];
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
    try {
      await resourceOf(user, pod).post(NAMESPACE, nameOf(pod), 'eviction', eviction);
    } catch (error) {
      if (!(error instanceof ApiStatusError && error.code === 429)) throw error;
      history.note('its disruption budget rejects the eviction');
    }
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
    const { template, selector: _, ...spec } = manifest.spec ?? {};
    const created = await create(user, manifest);
    history.note(
      `the user creates ${titleOf(manifest)} ${inWords({ ...spec, image: template && imageOf(manifest), volumes: template?.spec.volumes })}`,
    );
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
