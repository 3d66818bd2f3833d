import type { Batch, LayerName } from './layers.js';
import { LAYERS, nextSeed } from './layers.js';

/** CPU time in which each layer gets its share once. Short rounds keep the shares true wherever the search ends. */
const ROUND_SECONDS = 15;
/** A thread is slow in a layer until V8 has compiled it, so it joins another thread's layer only if that is so many rounds behind. */
const JOIN_ROUNDS = 2;

/** Decides which runs come next. Time decides only how many runs a layer gets: their seeds are always the same. */
export class Schedule {
  readonly #layers: { layer: LayerName; seed: number; begun: number; seconds: number; threads: Set<number> }[];
  readonly #runsMax: number;

  constructor(layers: readonly LayerName[], seed: number, runsMax: number) {
    this.#layers = layers.map((layer) => ({ layer, seed, begun: 0, seconds: 0, threads: new Set() }));
    this.#runsMax = runsMax;
  }

  /** @param isOver whether the time is up, after which only a layer without any run gets one */
  next(thread: number, isOver: boolean): Batch | null {
    const open = this.#layers.filter(({ begun }) => begun < (isOver ? 1 : this.#runsMax));
    const rounds = open.map(({ layer, seconds, threads }) => {
      const round = Math.floor((100 * seconds) / LAYERS[layer].share / ROUND_SECONDS);
      return threads.size === 0 || threads.has(thread) ? round : round + JOIN_ROUNDS;
    });
    const due = open[rounds.indexOf(Math.min(...rounds))];
    if (due === undefined) return null;
    const { layer, seed } = due;
    const runs = Math.min(LAYERS[layer].batch, this.#runsMax - due.begun);
    due.threads.add(thread);
    due.begun += runs;
    for (let i = 0; i < runs; i++) due.seed = nextSeed(due.seed);
    return { layer, seed, runs };
  }

  charge(name: LayerName, cpuSeconds: number): void {
    this.#layers.find(({ layer }) => layer === name)!.seconds += cpuSeconds;
  }
}
