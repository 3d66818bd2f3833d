/** `npm run suite -- differential`: random histories go to Keel and to a real etcd; every response must be the same. */

import { runDifferential } from '../support/differential/run.js';
import { missing, missingProgram } from '../support/programs/binaries.js';
import { suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- differential [--ops N] [--seed S] [--path P]

  --ops N     requests to send, default 100000
  --seed S    default: from the clock
  --path P    with the seed of a failing run: that history alone

A real etcd 3.7 is needed: npm run tools -- etcd-3.7
`;
const PROGRESS_MS = 5000;

function parse() {
  return suiteArgs(USAGE, {
    ops: { type: 'string', default: '100000' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000_000) },
    path: { type: 'string' },
  });
}

async function main(): Promise<number> {
  let values: ReturnType<typeof parse>;
  try {
    values = parse();
  } catch (err) {
    process.stderr.write(`suite differential: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const [operations, seed] = [Number(values.ops), Number(values.seed)];
  if (!Number.isSafeInteger(operations) || !Number.isSafeInteger(seed) || operations <= 0) {
    process.stderr.write(USAGE);
    return 2;
  }
  const reason = missingProgram('etcd-3.7') ?? missing('keel');
  if (reason) {
    process.stderr.write(`suite differential: ${reason}\n`);
    return 1;
  }
  const began = performance.now();
  let told = began;
  const { counts, failure } = await runDifferential({
    operations,
    seed,
    ...(values.path === undefined ? {} : { path: values.path }),
    progress: ({ operations: done }) => {
      const now = performance.now();
      if (now - told < PROGRESS_MS) return;
      told = now;
      const seconds = (now - began) / 1000;
      process.stdout.write(
        `${seconds.toFixed(0).padStart(5)} s  ${done} of ${operations}, ${Math.round(done / seconds)}/s\n`,
      );
    },
  });
  const known = [...counts.known].map(([name, times]) => `${name}: ${times}`).join(', ') || 'none';
  const seconds = (performance.now() - began) / 1000;
  process.stdout.write(
    `${counts.operations} operations (seed ${seed}), ${counts.refused} refused, ${seconds.toFixed(0)} s; known differences: ${known}\n`,
  );
  if (failure === null) return 0;
  process.stdout.write(`\nDIFFERENCE ${failure}\n`);
  return 1;
}

process.exitCode = await main();
