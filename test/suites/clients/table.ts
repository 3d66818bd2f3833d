import type { ClientRun, Stage } from './run.js';
import { failuresOf } from './run.js';

const HEAD = ['client', 'over', 'store', 'full speed', 'steady', 'failures', 'slowest', 'a member killed'];

/** Table of each client's calls, failures, slowest call and outage after a kill, followed by the causes of failures. */
export function table(runs: readonly ClientRun[]): string {
  const rows = runs.map(({ program, store, transport, stages }) => {
    const calls = (stage: Stage) => stages.get(stage)?.calls.toLocaleString('en-US') ?? '-';
    const unharmed = [stages.get('full'), stages.get('steady')].flatMap((tally) => tally?.slowest ?? []);
    const slowest = unharmed.sort((a, b) => b.ms - a.ms)[0];
    const kill = stages.get('kill');
    return [
      `${program.name} ${program.library}`,
      transport,
      store,
      calls('full'),
      calls('steady'),
      String(failuresOf([{ stages }])),
      slowest ? `${Math.round(slowest.ms)} ms (${slowest.what})` : '-',
      kill ? `${kill.excused} of ${calls('kill')} failed, ${(kill.pauseMs / 1000).toFixed(1)} s without any` : '-',
    ];
  });
  const widths = HEAD.map((head, i) => Math.max(head.length, ...rows.map((row) => row[i]!.length)));
  const lines = [HEAD, ...rows].map((row) =>
    row
      .map((cell, i) => (i >= 3 && i <= 5 ? cell.padStart(widths[i]!) : cell.padEnd(widths[i]!)))
      .join('  ')
      .trimEnd(),
  );
  return [...lines, ...runs.flatMap(problems)].join('\n');
}

function problems({ program, store, transport, stages }: ClientRun): string[] {
  return [...stages].flatMap(([stage, tally]) =>
    [...tally.problems].map(
      ([what, { first, times }]) =>
        `FAILED ${program.name} over ${transport} with ${store}, stage ${stage}: ${times} of ${what}, first: ${first}`,
    ),
  );
}
