import type { Layer, LayerOptions } from './layer.js';

interface LayerSpec {
  readonly title: string;
  /** Its part of the CPU time, in percent. */
  readonly share: number;
  /** Number of runs that a worker is given at once. */
  readonly batch: number;
  /** CPU time after which a batch counts as hanging: many times what the slowest takes. */
  readonly hangSeconds: number;
  load(): Promise<Layer>;
}

const CHEAP = { batch: 20, hangSeconds: 20 };
const COSTLY = { batch: 1, hangSeconds: 120 };

/** The layers of `npm run test:faults`, the cheapest first. */
export const LAYERS = {
  raft: { title: 'raft alone', share: 13, ...CHEAP, load: async () => (await import('./raft-layer.js')).raft },
  wal: { title: 'the write-ahead log', share: 3, ...CHEAP, load: async () => (await import('./wal-layer.js')).wal },
  state: { title: 'the state machine', share: 9, ...CHEAP, load: async () => (await import('./state-layer.js')).state },
  api: {
    title: 'the API',
    share: 13,
    batch: 5,
    hangSeconds: 60,
    load: async () => (await import('./api-layer.js')).api,
  },
  clusters: {
    title: 'clusters',
    share: 29,
    ...COSTLY,
    load: async () => (await import('./cluster-layers.js')).clusters,
  },
  helpers: {
    title: "the client's helpers",
    share: 12,
    ...COSTLY,
    load: async () => (await import('./helpers-layer.js')).helpers,
  },
  divergence: {
    title: 'diverged members',
    share: 6,
    ...COSTLY,
    load: async () => (await import('./divergence-layer.js')).divergence,
  },
  lasting: {
    title: 'faults that last',
    share: 4,
    ...COSTLY,
    load: async () => (await import('./lasting-layer.js')).lasting,
  },
  scenarios: {
    title: 'side scenarios',
    share: 5,
    ...COSTLY,
    load: async () => (await import('./cluster-layers.js')).scenarios,
  },
  controllers: {
    title: 'the controllers',
    share: 6,
    batch: 5,
    hangSeconds: 60,
    load: async () => (await import('./controllers-layer.js')).controllers,
  },
} satisfies Record<string, LayerSpec>;

export type LayerName = keyof typeof LAYERS;
export const LAYER_NAMES = Object.keys(LAYERS) as LayerName[];

/** Consecutive runs of one layer. */
export interface Batch {
  readonly layer: LayerName;
  readonly seed: number;
  readonly runs: number;
}

/** Returns the seed of the next run. The stride is large, so that the searches of neighbouring seeds share no runs. */
export function nextSeed(seed: number): number {
  return (seed + 0x9e37_79b9) % 2 ** 32;
}

export function replayCommand(
  { layer, seed, runs }: Batch,
  { kinds, mutants, isPlain, planted }: LayerOptions,
): string {
  return [
    `npm run test:faults -- --only ${layer} --seed ${seed} --runs ${runs}`,
    ...(kinds === null ? [] : [`--kinds ${kinds}`]),
    ...(mutants.length === 0 ? [] : [`--mutant ${mutants}`]),
    ...(isPlain ? ['--plain'] : []),
    ...(planted === undefined ? [] : [`--planted ${planted}`]),
  ].join(' ');
}
