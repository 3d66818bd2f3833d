import { signal } from '@preact/signals';

/** The members and links that the leader finds degraded, such as `m1` or `link from m1 to m2`. */
export const degraded = signal<readonly string[]>([]);

const SERIES = /^keel_degraded\{member="((?:[^"\\\n]|\\.)*)",peer="((?:[^"\\\n]|\\.)*)"\} 1$/gm;

/** @param metrics the leader's */
export function readDegraded(metrics: string): void {
  degraded.value = [...metrics.matchAll(SERIES)]
    .map(([, member = '', peer]) => (peer === '' ? member : `link from ${member} to ${peer}`))
    .map((text) => text.replace(/\\(["\\])/g, '$1'));
}
