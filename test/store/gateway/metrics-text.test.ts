/** A member writes Prometheus' text format itself. prom-client is the judge. */
import fc from 'fast-check';
import { Gauge, Histogram as JudgedHistogram, Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { Histogram } from '../../../src/base/util/collections/histogram.js';
import { Metrics } from '../../../src/store/gateway/metrics/pulled.js';

const text = fc.string({ unit: fc.constantFrom('a', ' ', '"', '\\', '\n', 'ü', '$&'), minLength: 1 });

test('labels, help and values are written as prom-client writes them', async () => {
  await fc.assert(
    fc.asyncProperty(text, text, text, fc.double({ noNaN: true }), async (help, a, b, value) => {
      const [metrics, judge] = [new Metrics(), new Registry()];
      metrics.gauge('bare', help, () => value);
      new Gauge({ name: 'bare', help, registers: [judge] }).set(value);
      metrics.gauges('labelled', help, () => [{ labels: { a, b }, value }]);
      new Gauge({ name: 'labelled', help, labelNames: ['a', 'b'], registers: [judge] }).set({ a, b }, value);
      metrics.gauges('empty', help, () => []);
      new Gauge({ name: 'empty', help, labelNames: ['a'], registers: [judge] });
      expect(metrics.text()).toBe(await judge.metrics());
    }),
  );
});

test.each([{}, { op: 'a"b' }])(
  'a histogram with the labels %j has the lines that prom-client gives it',
  async (labels) => {
    const [metrics, judge, buckets] = [new Metrics(), new Registry(), [0.001, 2]];
    const ours = new Histogram(buckets);
    const theirs = new JudgedHistogram({
      name: 'h',
      help: 'H.',
      buckets,
      labelNames: Object.keys(labels),
      registers: [judge],
    });
    for (const value of [0, 1, 2, 7]) {
      ours.observe(value);
      theirs.observe(labels, value);
    }
    metrics.histograms('h', 'H.', () => [[labels, ours]]);
    // As in Go's client, `le` is our last label.
    expect(metrics.text()).toBe((await judge.metrics()).replace(/\{(le="[^"]+"),(.+)\}/g, '{$2,$1}'));
  },
);
