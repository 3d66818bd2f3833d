import type { PutsLoad } from './options.js';
import type { PutsResult } from './puts.js';
import { measurePuts } from './puts.js';
import type { Work } from './work.js';
import { latencyFigures, ROW_BYTES, rateFigure, rateOf, whole } from './work.js';

/** `--work puts`: plain puts for a given time. */
export function putsWork(load: PutsLoad): Work {
  const { valueBytes, clients, durationMs } = load;
  const putsWithin = (bytes: number): number => Math.floor(bytes / (valueBytes + ROW_BYTES));
  return {
    title: `Puts of ${whole(valueBytes)} bytes, ${whole(clients)} at a time, for ${durationMs / 1000} s.`,
    usesFollowers: false,
    valueBytes,
    adviceFor: (bytesMax) => (putsWithin(bytesMax) < 4 * clients ? 'use fewer --clients' : undefined),
    async measure({ target, token, prefix, bytesMax, signal, tell }) {
      const progress = (now: PutsResult) => tell(`${Math.round(now.elapsedMs / 1000)} s, ${whole(rateOf(now))} puts/s`);
      const result = await measurePuts(load, {
        target,
        token,
        prefix,
        putsMax: putsWithin(bytesMax),
        signal,
        progress,
      });
      signal.throwIfAborted();
      if (result.elapsedMs < durationMs) tell('ended early, at the limit of bytes.');
      const figures = [rateFigure('puts/s', rateOf(result)), ...latencyFigures(result.latency)];
      return { figures, ownCpu: result.ownCpu };
    },
  };
}
