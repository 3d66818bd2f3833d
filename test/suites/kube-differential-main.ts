/** `npm run suite -- kube-differential`: the same requests go to `keel kube` and to a real kube-apiserver. */

import { parseArgs } from 'node:util';
import { compareAccess, recordAccess } from '../kube/support/differential/access/run.js';
import { compareWorkloads } from '../kube/support/differential/at-rest.js';
import { compareChains } from '../kube/support/differential/chains.js';
import type { Report } from '../kube/support/differential/run.js';
import { runKubeDifferential } from '../kube/support/differential/run.js';
import { compareSequences } from '../kube/support/differential/sequences/run.js';
import { subjectsOf } from '../kube/support/differential/subjects.js';
import { rerunOnLoopback } from './loopback-only.js';
import { positive } from './suite-args.js';

const USAGE = `usage: npm run suite -- kube-differential [OPTIONS] [FILE|DIR...]

Without files, samples of every kind are tried, with each field of their types set, left out and spoiled in turn.
With files, the manifests in them are tried, and the fields that they have.

  --kind REGEXP  only these kinds: 'Service|Ingress.*'. The kind AsNode stands for requests that nodes make
  --access N     in place of objects, compare the default roles, and who may make N drawn requests. An even seed enables the
                 plug-in OwnerReferencesPermissionEnforcement
  --record       record kube-apiserver's default roles, and its verdicts on the fixed sample of those requests
  --chains N     in place of objects, compare the users of N generated certificate chains
  --sequences N  in place of objects, compare the responses, reviews and watch events of N drawn sequences, in which CRDs,
                 webhooks and policies come and go between writes. A single sequence prints its steps
  --workloads N  in place of objects, run Kubernetes' controllers on both servers until N drawn workloads are at rest
  --share N      share of the spoiled values to try, 0 to 1; default 1
  --seed N       chooses that share, the chains, or the first sequence or workload; default 1
  --words        compare all messages, not only the words that programs look for
  --examples N   lines to print of each group of like differences; default 1
  --cache DIR    keep the responses of kube-apiserver there, and use those that are there

It needs Linux, and the programs of \`npm run tools -- etcd-3.5 kubernetes\`.
`;

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      kind: { type: 'string', default: '.*' },
      access: { type: 'string' },
      record: { type: 'boolean', default: false },
      chains: { type: 'string' },
      sequences: { type: 'string' },
      workloads: { type: 'string' },
      share: { type: 'string', default: '1' },
      seed: { type: 'string', default: '1' },
      words: { type: 'boolean', default: false },
      examples: { type: 'string', default: '1' },
      cache: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    process.stdout.write(USAGE);
    return 0;
  }
  const rerunStatus = rerunOnLoopback();
  if (rerunStatus !== undefined) return rerunStatus;
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(2));
  const draw = { seed: Number(values.seed), share: Number(values.share) };
  if (values.record) return recordAccess().then(() => 0);
  if (values.chains !== undefined) {
    const { accepted, differences } = await compareChains(Number(values.chains), draw.seed);
    for (const line of differences.slice(0, Number(values.examples))) console.log(line);
    console.log(
      `${values.chains} chains, ${accepted} of them accepted by the judge; differences: ${differences.length}`,
    );
    return differences.length === 0 ? 0 : 1;
  }
  const examples = Number(values.examples);
  for (const [name, compareDrawn] of [
    ['access', compareAccess],
    ['sequences', compareSequences],
    ['workloads', compareWorkloads],
  ] as const) {
    const count = values[name];
    if (count !== undefined)
      return print(
        await compareDrawn(positive(name, count), draw.seed),
        `${count} ${name === 'access' ? 'requests' : name}`,
        examples,
      );
  }
  const kinds = new RegExp(`^(${values.kind})$`);
  const subjects = subjectsOf(positionals, kinds, draw);
  const asNodes = positionals.length === 0 && kinds.test('AsNode');
  if (subjects.length === 0 && !asNodes) throw new Error('no objects to try');
  const report = await runKubeDifferential(subjects, { allWords: values.words, cache: values.cache, asNodes });
  return print(report, `${subjects.length} objects`, examples);
}

/** @returns the exit status */
function print(report: Report, tried: string, examples: number): number {
  for (const lines of report.groups.values()) {
    for (const line of lines.slice(0, examples)) console.log(`${String(lines.length).padStart(4)} ${line}`);
  }
  const counts = Object.entries(report.counts).map(([name, count]) => `${name} ${count}`);
  console.log(`${tried}, ${report.compared} answers, ${report.accepted} of them accepted by the judge`);
  console.log(`differences on purpose: ${report.known}; others: ${counts.join(', ') || 'none'}`);
  return counts.length === 0 ? 0 : 1;
}

process.exitCode = await main().catch((err: Error) => {
  console.error(`suite kube-differential: ${err.message}`);
  return 2;
});
// The servers end with this process.
process.stdout.write('', () => process.exit());
