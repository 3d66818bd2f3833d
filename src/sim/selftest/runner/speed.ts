import type { Overrides } from '../options.js';
import { drawOptions } from '../run/draw-options.js';
import { runSeed } from './seed.js';

/** Fixed length and load of all measured runs. The seed draws the other options. */
const LOAD: Overrides = { members: 3, loadMs: 30_000, clients: 24, opsPerSecond: 320 };

const ROWS: readonly { readonly name: string; readonly overrides: Overrides }[] = [
  { name: 'no fault', overrides: { ...LOAD, profile: 'calm', faultKinds: [] } },
  { name: 'faults', overrides: { ...LOAD, profile: 'swarm' } },
];

interface Metrics {
  simulatedS: number;
  loadS: number;
  operations: number;
  events: number;
  cpuS: number;
  wallS: number;
}

/**
 * Measures how much simulated time runs per second: three members under 200 operations per second with all checks,
 * including the program's start. CPU seconds include all threads (compiler and garbage collector too) and are
 * comparable even on a busy machine.
 *
 * @param seeds number of seeds in each row
 * @returns the number of failed seeds
 */
export function measureSpeed(seeds: number, from: number, print: (line: string) => void): number {
  let failures = 0;
  print(`three members, 200 operations a second, all invariants on; ${seeds} seeds each`);
  print(line(['', 'simulated s', 'operations/s', 'events/s', 'CPU s', 's', 'per CPU s', 'per s']));
  const all = [];
  for (const { name, overrides } of ROWS) {
    const metrics = measure(() => {
      const sum = { simulatedS: 0, loadS: 0, operations: 0, events: 0 };
      for (let seed = from; seed < from + seeds; seed++) {
        const options = drawOptions(seed, overrides);
        const { result, failure } = runSeed({ options });
        if (failure !== null) {
          failures++;
          print(`seed ${seed}, ${name}: ${failure.rule}\n${failure.message}`);
        }
        if (result === null) continue;
        sum.simulatedS += result.virtualMs / 1000;
        sum.loadS += options.loadMs / 1000;
        sum.operations += result.operations;
        sum.events += result.events;
      }
      return sum;
    });
    all.push(metrics);
    print(row(name, metrics));
  }
  print(row('both', all.reduce(add)));
  return failures;
}

function measure(work: () => Omit<Metrics, 'cpuS' | 'wallS'>): Metrics {
  const start = performance.now();
  const before = process.cpuUsage();
  const sum = work();
  const { user, system } = process.cpuUsage(before);
  return { ...sum, cpuS: (user + system) / 1e6, wallS: (performance.now() - start) / 1000 };
}

function add(a: Metrics, b: Metrics): Metrics {
  return {
    simulatedS: a.simulatedS + b.simulatedS,
    loadS: a.loadS + b.loadS,
    operations: a.operations + b.operations,
    events: a.events + b.events,
    cpuS: a.cpuS + b.cpuS,
    wallS: a.wallS + b.wallS,
  };
}

function row(name: string, f: Metrics): string {
  return line([
    name,
    f.simulatedS.toFixed(0),
    (f.operations / f.loadS).toFixed(0),
    (f.events / f.cpuS).toFixed(0),
    f.cpuS.toFixed(1),
    f.wallS.toFixed(1),
    (f.simulatedS / f.cpuS).toFixed(1),
    (f.simulatedS / f.wallS).toFixed(1),
  ]);
}

function line([name = '', ...cells]: readonly string[]): string {
  return name.padEnd(10) + cells.map((cell) => cell.padStart(13)).join('');
}
