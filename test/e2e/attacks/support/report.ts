import type { Latencies } from './honest.js';
import type { ResourceUsage } from './inspect.js';

export interface Seen {
  readonly written: number;
  readonly goaway: string;
  readonly seen: Latencies;
  readonly before: ResourceUsage;
  readonly after: ResourceUsage;
}

const mib = (bytes: number): string => `${(bytes / (1 << 20)).toFixed(1)} MiB`;

/** Prints one line for an attack, if KEEL_ATTACK_REPORT=1. */
export function report(name: string, { written, goaway, seen, before, after }: Seen): void {
  if (process.env.KEEL_ATTACK_REPORT !== '1') return;
  const kept = (resourceUsage: ResourceUsage): string => mib(resourceUsage.heapBytes + resourceUsage.externalBytes);
  console.log(
    `${name}: ${mib(written)} sent, "${goaway}"; honest ${seen.calls} calls, median ${seen.medianMs} ms, worst ${seen.worstMs} ms; ` +
      `heap ${kept(before)} before, ${kept(after)} after, rss ${mib(after.rssBytes)}`,
  );
}
