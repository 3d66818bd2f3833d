import { assert } from '../../../base/util/assert.js';
import type { Histogram } from '../../../base/util/collections/histogram.js';

export type Labels = Readonly<Record<string, string>>;

/** Line of a metric. */
export interface Sample {
  /** Many lines whose labels never change may give their `labelsText`. */
  readonly labels?: Labels | string;
  readonly value: number;
}

type Type = 'counter' | 'gauge' | 'histogram';

/** Metrics whose values are read at each request, so that counting costs nothing extra. */
export class Metrics {
  /** For each name, the function that writes the metric. */
  readonly #writers = new Map<string, () => string>();
  #requests = 0;

  /** Reads all metrics, and writes them in Prometheus' text format. */
  text(): string {
    this.#requests++;
    return Array.from(this.#writers.values(), (write) => write()).join('\n');
  }

  /** Lets several metrics share one call of `read` in each request. */
  shared<T>(read: () => T): () => T {
    let last: { request: number; value: T } | undefined;
    return () => {
      if (last?.request !== this.#requests) last = { request: this.#requests, value: read() };
      return last.value;
    };
  }

  gauge(name: string, help: string, value: () => number): void {
    this.gauges(name, help, () => [{ value: value() }]);
  }

  gauges(name: string, help: string, values: () => Iterable<Sample>): void {
    this.#add(name, help, 'gauge', values, sampleLine);
  }

  counter(name: string, help: string, value: () => number): void {
    this.counters(name, help, () => [{ value: value() }]);
  }

  counters(name: string, help: string, values: () => Iterable<Sample>): void {
    this.#add(name, help, 'counter', values, sampleLine);
  }

  histograms(name: string, help: string, values: () => Iterable<readonly [Labels, Histogram]>): void {
    this.#add(name, help, 'histogram', values, histogramLines);
  }

  #add<T>(
    name: string,
    help: string,
    type: Type,
    values: () => Iterable<T>,
    linesOf: (name: string, value: T) => string,
  ): void {
    assert(!this.#writers.has(name), () => `the metric ${name} is declared twice`);
    const head = `# HELP ${name} ${help.replace(/[\\\n]/g, escaped)}\n# TYPE ${name} ${type}\n`;
    this.#writers.set(name, () => {
      let text = head;
      for (const value of values()) text += linesOf(name, value);
      return text;
    });
  }
}

function sampleLine(name: string, { labels = '', value }: Sample): string {
  return line(name, typeof labels === 'string' ? labels : labelsText(labels), value);
}

/** Buckets are cumulative in the text format. */
function histogramLines(name: string, [labels, { bounds, counts, sum }]: readonly [Labels, Histogram]): string {
  const own = labelsText(labels);
  const bucket = `${name}_bucket{${own}${own === '' ? '' : ','}le="`;
  let text = '';
  let count = 0;
  for (let i = 0; i < counts.length; i++) {
    count += counts[i]!;
    text += `${bucket}${bounds[i] ?? '+Inf'}"} ${count}\n`;
  }
  return text + line(`${name}_sum`, own, sum) + line(`${name}_count`, own, count);
}

function line(name: string, labels: string, value: number): string {
  const number = value === Number.POSITIVE_INFINITY ? '+Inf' : value === Number.NEGATIVE_INFINITY ? '-Inf' : value;
  return labels === '' ? `${name} ${number}\n` : `${name}{${labels}} ${number}\n`;
}

const SPECIAL = /[\\\n"]/g;

export function labelsText(labels: Labels): string {
  let text = '';
  for (const name in labels) {
    const value = labels[name]!;
    // The search alone is several times faster than a replacement that finds nothing.
    text += `${text === '' ? '' : ','}${name}="${value.search(SPECIAL) < 0 ? value : value.replace(SPECIAL, escaped)}"`;
  }
  return text;
}

function escaped(char: string): string {
  return char === '\n' ? '\\n' : `\\${char}`;
}
