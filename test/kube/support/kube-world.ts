import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { KubeOptions } from '../../../src/kube/app/index.js';
import type {
  ApiClient,
  Controller,
  ControllerContext,
  Gvr,
  KubeClock,
  StartController,
} from '../../../src/kube/kit/api.js';
import { controllerContext, fromKubeconfig, HttpApiClient, isNotFound } from '../../../src/kube/kit/index.js';
import { PATIENCE_MS } from '../../support/time/until.js';
import { Kubectl } from './kubectl.js';
import type { PlaneStore } from './plane.js';
import { Plane } from './plane.js';

export interface KubeWorldOptions {
  /** Default embedded. */
  readonly store?: PlaneStore;
  /** The controllers' time; timers of the clients stay real. */
  readonly clock?: KubeClock;
  /** Options of the API server that the controllers use. */
  readonly plane?: Partial<KubeOptions>;
}

/** A store, an API server with real HTTP and the controllers that a test names, all in this process. */
export class KubeWorld {
  readonly plane: Plane;
  readonly client: ApiClient;
  readonly context: ControllerContext;
  /** Log lines of the controllers. */
  readonly log: LogLine[];
  #controllers: Controller[];

  private constructor(plane: Plane, client: ApiClient, context: ControllerContext, log: LogLine[]) {
    this.plane = plane;
    this.client = client;
    this.context = context;
    this.log = log;
    this.#controllers = [];
  }

  static async start(controllers: readonly StartController[], options: KubeWorldOptions = {}): Promise<KubeWorld> {
    const plane = await Plane.start(options.store, options.plane);
    const client = new HttpApiClient(fromKubeconfig(plane.kube.kubeconfig));
    const log: LogLine[] = [];
    const clock = options.clock === undefined ? {} : { clock: options.clock };
    const context = controllerContext({ client, log: memoryLogger(log), ...clock });
    const world = new KubeWorld(plane, client, context, log);
    world.startControllers(controllers);
    return world;
  }

  startControllers(controllers: readonly StartController[]): void {
    for (const start of controllers) this.#controllers.push(start(this.context));
  }

  async stopControllers(): Promise<void> {
    await Promise.all(this.#controllers.splice(0).map((controller) => controller.stop()));
  }

  async stop(): Promise<void> {
    await this.stopControllers();
    this.context.informers.stop();
    this.client.close();
    await this.plane.stop();
  }

  /** The real kubectl; see kubectlBinary for whether there is one. */
  kubectl(): Kubectl {
    return new Kubectl(this.plane);
  }

  create(gvr: Gvr, object: KubeObject): Promise<KubeObject> {
    return this.client.resource(gvr).create(object.metadata.namespace ?? '', object);
  }

  /**
   * Until the controllers have heard of this object as it is here. Watches of two resources have no common order:
   * whoever needs one before the other has to wait in between.
   */
  async heard(gvr: Gvr, object: KubeObject): Promise<KubeObject> {
    const { namespace = '', name = '', resourceVersion } = object.metadata;
    const informer = this.context.informers.of(gvr);
    await this.until(
      `the controllers to hear of ${gvr.plural}/${name}`,
      () => Number(informer.get(namespace, name)?.metadata.resourceVersion ?? 0) >= Number(resourceVersion),
    );
    return object;
  }

  /** Undefined if it is not there. */
  async get(gvr: Gvr, namespace: string, name: string): Promise<KubeObject | undefined> {
    try {
      return await this.client.resource(gvr).get(namespace, name);
    } catch (err) {
      if (isNotFound(err)) return undefined;
      throw err;
    }
  }

  async list(gvr: Gvr, namespace = '', labelSelector?: string): Promise<KubeObject[]> {
    const query = labelSelector === undefined ? {} : { labelSelector };
    return (await this.client.resource(gvr).list(namespace, query)).items;
  }

  /**
   * Deletes all of these in `default`, owners first, until none is left. Once is not enough: a controller that hears of
   * its pods' end before that of their owner makes new ones, and a world without a garbage collector keeps them.
   */
  async clear(...kinds: readonly Gvr[]): Promise<void> {
    await this.until(`an end of ${kinds.map((gvr) => gvr.plural).join(', ')}`, async () => {
      for (const gvr of kinds) {
        await this.client.resource(gvr).deleteCollection('default', { propagationPolicy: 'Background' });
      }
      const left = await Promise.all(kinds.map((gvr) => this.list(gvr, 'default')));
      return left.every((items) => items.length === 0);
    });
  }

  /** Merges into the status of what is there, as a kubelet would. */
  setStatus(gvr: Gvr, namespace: string, name: string, status: Record<string, unknown>): Promise<KubeObject> {
    return this.client.resource(gvr).patch(namespace, name, 'merge', { status } as never, { subresource: 'status' });
  }

  /**
   * Asks again until the answer is neither undefined nor false; what it throws counts as not yet.
   * @throws after `ms`, with what the controllers logged
   */
  async until<T>(
    what: string,
    ask: () => Promise<T | undefined | false> | T | undefined | false,
    ms = PATIENCE_MS,
  ): Promise<T> {
    const late = Date.now() + ms;
    let last: unknown = 'no answer';
    for (;;) {
      try {
        const answer = await ask();
        if (answer !== undefined && answer !== false) return answer;
        last = answer;
      } catch (err) {
        last = err;
      }
      if (Date.now() > late) {
        const lines = this.log.slice(-15).map((line) => `${line.level} ${line.msg} ${JSON.stringify(line.fields)}`);
        throw new Error(`waited in vain for ${what}: ${String(last)}\n${lines.join('\n')}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}
