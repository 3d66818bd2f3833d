import { KubeWorld } from './kube-world.js';
import type { Kubectl } from './kubectl.js';
import { rows } from './kubectl.js';

/** Pods of a node that is gone stay for 40 s, and up to 20 s until somebody looks; the machine may be busy with other things. */
const LATE_MS = 90_000;

/** A whole cluster of simulated nodes in this process, and the real kubectl in front of it. */
export class SimulatedCluster {
  readonly world: KubeWorld;
  readonly k: Kubectl;

  private constructor(world: KubeWorld) {
    this.world = world;
    this.k = world.kubectl();
  }

  static async start(nodes = 2): Promise<SimulatedCluster> {
    const world = await KubeWorld.start([], { plane: { controllers: ['*'], nodes } });
    const systems = new SimulatedCluster(world);
    const ready = async () => (await systems.column('get nodes', 1)).filter((status) => status === 'Ready');
    await systems.wait('nodes', async () => (await ready()).length === nodes);
    return systems;
  }

  stop(): Promise<void> {
    return this.world.stop();
  }

  apply(...objects: object[]): Promise<string> {
    const list = { apiVersion: 'v1', kind: 'List', items: objects };
    return this.k.run('apply -f -', { stdin: JSON.stringify(list) });
  }

  /** Until it is so. */
  wait(what: string, ask: () => Promise<boolean>): Promise<boolean> {
    return this.world.until(what, ask, LATE_MS);
  }

  /** Until what kubectl prints looks so. */
  until(line: string, looks: (text: string) => boolean): Promise<boolean> {
    return this.wait(line, async () => looks(await this.k.run(line)));
  }

  /** Until a workload has rolled out. @returns what that printed */
  ready(what: string): Promise<string> {
    return this.k.run(`rollout status ${what} --timeout=100s`);
  }

  /** Cells of one column of a table, from 0. */
  async column(line: string, index: number): Promise<string[]> {
    return rows(await this.k.run(`${line} --no-headers`)).map((row) => row[index] ?? '');
  }
}

export const container = (more: object = {}): object => ({ name: 'c', image: 'x', ...more });

/** Of apps/v1, with pods that are labelled `app=<name>`. */
export function workload(kind: string, name: string, spec: object = {}, pod: object = {}): object {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [container()], ...pod } };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: { selector: { matchLabels: labels }, ...spec, template },
  };
}
