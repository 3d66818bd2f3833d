/** `npm run suite -- control-planes`: the same scenarios run on Keel's controllers and scheduler, and on Kubernetes' own. */
import { parseArgs } from 'node:util';
import { Rng } from '../../src/base/util/rng.js';
import { runDrawn } from '../kube/support/control-planes/drawn/run.js';
import { NODES } from '../kube/support/control-planes/nodes.js';
import { drawnPods } from '../kube/support/control-planes/scheduling.js';
import { Stage } from '../kube/support/control-planes/stage.js';
import { VOLUMES } from '../kube/support/control-planes/volumes.js';
import { WORKLOADS } from '../kube/support/control-planes/workloads.js';
import { Server } from '../kube/support/differential/servers.js';
import { missingProgram } from '../support/programs/binaries.js';
import { rerunOnLoopback } from './loopback-only.js';

const USAGE = `usage: npm run suite -- control-planes [OPTIONS] [SCENARIO...]

  --drawn N     plays N drawn scenarios instead of the written ones, each from the next seed
  --seed N      the first of these seeds, or the seed of the pods in the scenario "scheduling"; default 1
  --pods N      the number of these pods; default 30
  --patience S  seconds after which a difference counts as lasting; default 120

It needs Linux, and the programs of \`npm run tools -- etcd-3.5 kubernetes\`.
`;

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      drawn: { type: 'string' },
      seed: { type: 'string', default: '1' },
      pods: { type: 'string', default: '30' },
      patience: { type: 'string', default: '120' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    process.stdout.write(USAGE);
    return 0;
  }
  const scheduling = drawnPods(new Rng(Number(values.seed)), Number(values.pods));
  const all = { ...VOLUMES, ...NODES, ...WORKLOADS, scheduling };
  const unknown = positionals.find((name) => !Object.hasOwn(all, name));
  if (unknown !== undefined) throw new Error(`"${unknown}" is no scenario; there are ${Object.keys(all).join(', ')}`);
  const seeds = Array.from({ length: Number(values.drawn) }, (_, i) => Number(values.seed) + i);
  if (values.drawn !== undefined && (seeds.length === 0 || positionals.length > 0)) {
    throw new Error('--drawn takes a positive number, and no names of scenarios');
  }
  const lacks = missingProgram('kube-controller-manager') ?? missingProgram('kube-scheduler');
  if (lacks) throw new Error(lacks);
  const rerunStatus = rerunOnLoopback();
  if (rerunStatus !== undefined) return rerunStatus;
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(2));

  const planes = await Promise.all([Server.judge(), Server.keel(undefined, ['--node-monitor-grace-period=1h'])]);
  planes[0].runControllers();
  if (seeds.length > 0) return (await runDrawn(planes, seeds, Number(values.patience) * 1000)) ? 0 : 1;
  const chosen = Object.entries(all).filter(([name]) => positionals.length === 0 || positionals.includes(name));
  const failed = new Set<Stage>();
  const attempt = async (stage: Stage, steps: () => Promise<void>): Promise<void> => {
    try {
      if (!failed.has(stage)) await steps();
    } catch (err) {
      failed.add(stage);
      console.log(`FAILED ${stage.name}\n${(err as Error).message.replace(/^/gm, '  ')}`);
    }
  };
  const stages = await Promise.all(
    chosen.map(async ([name, scenario]) => {
      const stage = new Stage(name, planes, Number(values.patience) * 1000);
      await attempt(stage, () => stage.open());
      await attempt(stage, () => scenario(stage));
      return stage;
    }),
  );
  // By the end of the slowest scenario, a controller has had time to do what it should not.
  await Promise.all(stages.map((stage) => attempt(stage, () => stage.agree())));
  const compared = stages.reduce((sum, stage) => sum + stage.compared, 0);
  console.log(`${stages.length} scenarios, ${failed.size} failed; ${compared} objects were equal`);
  return failed.size === 0 ? 0 : 1;
}

process.exitCode = await main().catch((err: Error) => {
  console.error(`suite control-planes: ${err.message}`);
  return 2;
});
// The servers end with this process.
process.stdout.write('', () => process.exit());
