import type { EpochReport } from './epoch.js';

export interface FaultCounts {
  kills: number;
  pauses: number;
  netFaults: number;
}

export interface Report extends FaultCounts {
  readonly seed: number;
  cycles: number;
  lossyCycles: number;
  readonly epochs: EpochReport[];
  readonly violations: string[];
  /** Folders of clusters that failed. */
  readonly kept: string[];
}

type Figure = Exclude<keyof EpochReport, 'end' | 'violations' | 'errors'>;

export function emptyReport(seed: number): Report {
  return { seed, cycles: 0, lossyCycles: 0, kills: 0, pauses: 0, netFaults: 0, epochs: [], violations: [], kept: [] };
}

export function total({ epochs }: Report, figure: Figure): number {
  return epochs.reduce((sum, epoch) => sum + epoch[figure], 0);
}

export function summaryOf(report: Report): string {
  const { seed, cycles, lossyCycles, kills, pauses, netFaults, epochs, violations, kept } = report;
  const sum = (figure: Figure) => Math.round(total(report, figure));
  return [
    `seed ${seed}: ${cycles} cycles (${lossyCycles} with the lossy disk) in ${sum('seconds')} s`,
    `${kills} kills, ${pauses} pauses, ${netFaults} faults of the network`,
    `${sum('acknowledged')} acknowledged, ${sum('unknown')} unknown (${sum('resolved')} of them took place), ${sum('revisions')} revisions`,
    `${epochs.length} checks, ${sum('keysSearched')} keys searched, ${sum('undecided')} given up; ${violations.length} violations`,
    ...violations.slice(0, 5).map((violation) => `VIOLATION ${violation}`),
    ...kept.map((dir) => `data, logs and history: ${dir}`),
  ].join('\n');
}
