import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../test/support/programs/binaries.js';
import type { RoundReport } from './metrics.js';
import type { Report } from './report.js';
import { ceilingRows, summaryRows } from './summary.js';

const path = (extension: string): string => join(REPO_ROOT, `docs/internals/benchmarks.${extension}`);

export function readDocs(): Report {
  return JSON.parse(readFileSync(path('json'), 'utf8')) as Report;
}

/** Replaces the published results. */
export function writeDocs(report: Report): void {
  writeJson(path('json'), report);
  writeFileSync(path('md'), markdown(report));
}

/** Writes a line for each run, and replaces the file in one step. */
export function writeJson(file: string, report: Report): void {
  const text = JSON.stringify(report, (key, value) => {
    if (key === 'histograms') return undefined;
    return typeof value === 'number' ? +value.toPrecision(6) : value;
  });
  writeFileSync(`${file}.new`, `${text.replace(/\{"(name|perSecond)"/g, '\n$&')}\n`);
  renameSync(`${file}.new`, file);
}

export const publishedTable = (rounds: readonly RoundReport[]): string => rows(summaryRows(rounds, 'Keel', 'etcd'));

/** These figures come from another command, so they are kept by hand. */
const DRAWN_COSTS = `## Costs on drawn workloads

\`npm run suite -- workloads\` [draws large workloads](process-suites.md#drawn-workloads-beside-etcd), and reports each step for which Keel
needs more than twice etcd's CPU time plus 200 ms. These kinds of cost are known. \`--seed N --runs 1\` replays one.

| work | budget | Keel | etcd | to etcd | seed | likely reason |
|---|---|---|---|---|---|---|
| writing 50 MB in values of 1 or 25 KB | 128 MiB | 2,650 ms | 1,090 ms | 2.4x | 571508642 | A small budget makes Keel flush and collect garbage more often. etcd has no budget |
| writing 10 MB in values of 33 KB, on three members | 128 MiB | 1,130 ms | 390 ms | 2.9x | 571508653 | The same |
| 9 lists of 10 MB, beside 20 sorts of them by value | 128 MiB | 1,150 ms | 300 ms | 3.8x | 2075 | Keel reads and checks each row that is not in its cache. etcd maps its file into memory |
| two sorts of 50 MB by value, and a compaction | none | 3,050 ms | 980 ms | 3.1x | 570590358 | The same |
| two sorts of 75,000 keys by version, and a compaction | none | 2,310 ms | 790 ms | 2.9x | 571508639 | The same |
| three streamed lists of 10 MB, and a compaction | 128 MiB | 770 ms | 250 ms | 3.1x | 571508645 | The same |
| 300 pages over a slow line | 128 MiB | 1,290 ms | 480 ms | 2.7x | 570590334 | The same |
| 168 lists with \`keys_only\` of 300 keys, half at an older revision | 128 MiB | 500 ms | 130 ms | 3.8x | 570590382 | Keys that have changed since are read with their values, and gzip runs in another thread |
| 480 small sorted lists with gzip | 128 MiB | 1,160 ms | 360 ms | 3.2x | 570590379 | gzip runs in another thread |
| transactions that delete most keys, and read them | 256 MiB | 1,560 ms | 420 ms | 3.7x | 570590377 | Keel writes a row for each deleted key to LevelDB, and reads the old rows from there |
| a delete of 38,000 keys with their previous values | 128 MiB | 1,420 ms | 450 ms | 3.2x | 570590335 | The same |
| 9 watchers that replay small events, each from another revision | 128 MiB | 1,030 ms | 270 ms | 3.8x | 571508649 | Half of the time is V8's compiler and garbage collector. etcd reads once for all new watchers |
| one watcher with gzip that replays 300,000 small events | 128 MiB | 4,590 ms | 1,430 ms | 3.2x | 571508652 | Keel makes several objects for each event |
| one watcher with gzip that replays 50 MB over a slow line | 128 MiB | 3,280 ms | 980 ms | 3.3x | 570590341 | Garbage collection, and gzip in another thread |

These figures are from members that have done the same work before. A new member also has to compile its code, which adds up to about
half a second to the first large step of each kind.
`;

export function markdown({ machine, versions, rounds }: Report): string {
  return `# Benchmarks

Keel beside etcd ${versions.etcd}. \`npm run bench -- --write-docs\` measures both and writes this page.

Three members of each store run side by side on one machine with the load generator, and sync their logs to its disk. A load at a fixed
rate goes to both stores at the same time. At full speed the stores take turns in short slices, and each pays for its own background work.
[The method](../../bench/README.md#the-method) has the details.

**Compare the figures within a row, not between rows.** Rows are measured at different times, and the machine's speed varies. So puts
with TLS or with a slower disk can seem to beat plain puts. Only the ratios apply to other machines.

## Results

${publishedTable(rounds)}

- **The interval** is the 95 % confidence interval of the ratio. A row has a **verdict** only if its interval excludes 1. A 99th percentile
  rests on at least 10,000 calls to each store.
- **Generator's CPU** is the load generator's share of the CPU time, with Keel and with etcd. These rows saturate the machine, so a
  large share narrows the ratio. The generator is etcd's own \`benchmark\` tool, except in the rows of Kubernetes, h2load and watch events.
- **40 and 300 writes a second** are \`keel bench --work ordinary\`: the traffic of Kubernetes for 100 nodes and 2,000 pods of 1 to 20 KB,
  at random moments, with TLS for clients and peers. Syncs are those of the log and the commits of the store, as the members count them.
- **A slow disk** needs 50 ms longer for every sync of one member, while each member gets 20 puts a second. Where only every tenth sync
  is slow, that sync takes 80 ms longer, and the slow member gets 250 puts a second.
- **Kubernetes** is \`keel bench --work kubernetes\`: 40,000 guarded writes for 5,000 nodes and 20,000 pods, 200 at a time and spread
  over all members, beside nine watches with previous values, a list and a compaction.
- **Light load** is 1,000 puts a second of 3 KB to 20,000 keys, with a list of 5,000 keys every 5 s and a compaction every 10 s.
  Its clients and the single client use the leader. Followers that have clients of their own get each write at once, which costs more.
- **The container** has one new member, which is told of a limit of 256 MiB. One watcher follows 8,000 keys of 10 KB with their
  previous values, while they are rewritten, listed and compacted. Anonymous memory is what the kernel cannot reclaim.
- **Under kube-apiserver** the store is one member.

## On larger machines

Few shared cores reward little CPU time for a call. With cores to spare, etcd spreads its work over them, while a member of
Keel does most of it on one thread. The ceiling is the rate at which that thread of the leader is always busy. It is
computed from the thread's CPU time, and more cores do not raise it, so etcd may be ahead on a large machine.

${rows(ceilingRows(rounds))}

${DRAWN_COSTS}
## Machine and builds

The last run had ${machine.memory} of memory, Linux ${machine.kernel}, ${machine.disk}. A load average above 1 at the start
means that other programs were running, or that other rounds had just ended.

${rows(originRows(rounds))}
`;
}

/** Says how each group of rounds was measured. Groups that were measured together share a line. With its head. */
function originRows(rounds: readonly RoundReport[]): string[][] {
  const groups = new Map<string, Set<string>>();
  for (const { group = '', build, node = '', cpu = '', load = '' } of rounds) {
    const origin = [build.replace('-dirty', ''), node, cpu, load].join('|');
    groups.set(origin, (groups.get(origin) ?? new Set()).add(group));
  }
  const lines = [...groups].map(([origin, names]) => [[...names].join(', '), ...origin.split('|')]);
  return [['groups of rounds', 'build', 'Node', 'CPU', 'load average at the start'], ...lines];
}

function rows([head, ...body]: string[][]): string {
  const line = (row: string[]): string => `| ${row.join(' | ')} |`;
  return [line(head!), `|${head!.map(() => '---').join('|')}|`, ...body.map(line)].join('\n');
}
