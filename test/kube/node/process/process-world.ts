import { join } from 'node:path';
import { nodeIpam } from '../../../../src/kube/controllers/node-ipam.js';
import type { StartController } from '../../../../src/kube/kit/index.js';
import { PODS } from '../../../../src/kube/kit/index.js';
import type { Kubelet, ProcessNodeOptions } from '../../../../src/kube/node/index.js';
import { startProcessNode } from '../../../../src/kube/node/index.js';
import { startScheduler } from '../../../../src/kube/scheduler/index.js';
import { KubeWorld } from '../../support/kube-world.js';
import { readyNodes } from '../ready-nodes.js';

/** A control plane, and this machine as its node. */
export class ProcessWorld {
  readonly world: KubeWorld;
  readonly #options: Partial<ProcessNodeOptions>;
  kubelet!: Kubelet;

  private constructor(world: KubeWorld, options: Partial<ProcessNodeOptions>) {
    this.world = world;
    this.#options = options;
  }

  static async start(options: Partial<ProcessNodeOptions> = {}): Promise<ProcessWorld> {
    const plane = { serviceCidr: '127.96.0.0/12' };
    const self = new ProcessWorld(await KubeWorld.start([], { plane }), options);
    // Other tests run on this machine at the same time, and its addresses are everybody's.
    const range = `127.${128 + (process.pid % 100)}.${(process.pid >> 7) % 256}.0/24`;
    self.world.startControllers([nodeIpam(range), readyNodes, startScheduler, self.node]);
    return self;
  }

  readonly node: StartController = (context) => {
    const node = startProcessNode(context, {
      name: 'here',
      dataDir: join(this.world.plane.dir, this.#options.namespaces === false ? 'place' : 'a place'),
      kubeletVersion: 'v1.33.0',
      backoff: { firstMs: 200, maxMs: 1000 },
      ...this.#options,
    });
    this.kubelet = node.kubelet;
    return { name: 'node', stop: () => node.stop() };
  };

  /** @param container what it has beside its name */
  async pod(name: string, container: object, spec: object = {}, metadata: object = {}): Promise<any> {
    return this.world.create(PODS, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace: 'default', ...metadata },
      spec: { containers: [{ name: 'c', image: 'busybox', ...container }], ...spec },
    });
  }

  until(name: string, what: (pod: any) => boolean, ms = 50_000): Promise<any> {
    return this.world.until(
      `pod ${name}: ${what}`,
      async () => {
        const found = await this.world.get(PODS, 'default', name);
        return found !== undefined && what(found) ? found : undefined;
      },
      ms,
    );
  }

  ready(name: string): Promise<any> {
    return this.until(name, (pod) => pod.status?.containerStatuses?.[0].ready === true);
  }

  /** Once the pod is over: how its container ended. */
  async ended(name: string): Promise<any> {
    const pod = await this.until(name, (one) => ['Succeeded', 'Failed'].includes(one.status?.phase));
    return pod.status.containerStatuses[0].state.terminated;
  }

  async delete(name: string, gracePeriodSeconds?: number): Promise<void> {
    const query = gracePeriodSeconds === undefined ? {} : { gracePeriodSeconds };
    await this.world.client.resource(PODS).delete('default', name, query);
  }

  gone(name: string): Promise<true> {
    return this.world.until(
      `pod ${name} to go`,
      async () => (await this.world.get(PODS, 'default', name)) === undefined,
      25_000,
    );
  }

  async lines(name: string, query: object = {}): Promise<string[]> {
    const pod: any = await this.world.get(PODS, 'default', name);
    const lines: string[] = [];
    const all = { container: 'c', previous: false, follow: false, ...query };
    const signal = new AbortController().signal;
    await this.kubelet.runtime.logs(pod.metadata.uid, all, ({ text }) => lines.push(text), signal);
    return lines;
  }

  /** A command in a pod's container. @param input is written to it, then ended */
  async exec(name: string, command: string[], { tty = false, input = '' } = {}) {
    const pod: any = await this.world.get(PODS, 'default', name);
    const asked = { container: 'c', command, stdin: input !== '', tty };
    const session = await this.kubelet.runtime.run(pod.metadata.uid, asked);
    const texts = { stdout: '', stderr: '' };
    session.stdout.on('data', (chunk) => (texts.stdout += chunk));
    session.stderr?.on('data', (chunk) => (texts.stderr += chunk));
    session.stdin?.end(input);
    return { status: await session.exited, ...texts };
  }

  stop(): Promise<void> {
    return this.world.stop();
  }
}
