import { optionCheck } from '../base/util/objects/option-check.js';
import type { HttpApiClient } from '../kube/kit/index.js';
import { checkFlags } from './flags.js';
import { Keeper } from './keeper.js';
import type { Flags } from './keeper-api.js';

export interface TestKubeOptions {
  /** Number of simulated nodes, on which pods become ready without running anything. Default 0. */
  readonly nodes?: number;
  /** Further flags of `keel kube`, without dashes: `{ controllers: '' }`. */
  readonly flags?: Flags;
}

export interface TestKube {
  /** `https://127.0.0.1:port` */
  readonly url: string;
  /** Path of an administrator's kubeconfig. */
  readonly kubeconfig: string;
  /** An administrator's client; stop() closes it. */
  readonly client: HttpApiClient;
  /** Stops the process and removes its directory. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const check = optionCheck<TestKubeOptions>(
  'startTestKube',
  { nodes: true, flags: true },
  { aliases: { args: 'flags', controllers: 'flags.controllers', size: 'nodes' } },
);

/** `node` is among them because the pods of a process node would outlive the test. */
const OWN_FLAGS = /^(data-dir|kubeconfig|bind-address|secure-port|node)$/;

/** Starts a Kubernetes API with its controllers on a free port in a temporary directory. Resolves when it accepts pods. */
export async function startTestKube(options: TestKubeOptions = {}): Promise<TestKube> {
  check(options);
  const { nodes = 0 } = options;
  if (!Number.isInteger(nodes) || nodes < 0) {
    throw new TypeError(`startTestKube: nodes must be a whole number, 0 or more, not ${JSON.stringify(nodes)}`);
  }
  const flags = { nodes, ...checkFlags('startTestKube', options.flags, OWN_FLAGS) };
  const keeper = new Keeper();
  try {
    // Tests of the store alone do not load the kit.
    const [kubeconfig, kit] = await Promise.all([keeper.call('startKube', flags), import('../kube/kit/index.js')]);
    const access = kit.fromKubeconfig(kubeconfig);
    const client = new kit.HttpApiClient(access);
    const stop = () => {
      client.close();
      return keeper.stop();
    };
    return { url: access.server, kubeconfig, client, stop, [Symbol.asyncDispose]: stop };
  } catch (err) {
    await keeper.stop();
    throw err;
  }
}
