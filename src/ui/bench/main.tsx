/** The report of `keel bench`. The page holds its data as JSON. */
import { render } from 'preact';
import type { ReportData, StoreResult } from '../../tools/bench/results/result.js';
import type { Line, Mark, Scale } from './chart.js';
import { Chart } from './chart.js';

const COLORS = ['#0b62c4', '#c4570b'];
const BASELINE_COLORS = ['#6f93bd', '#bd916f'];
const TIME: Scale = { label: 'time under load (s)' };
const LATENCY: Scale = { label: 'latency (ms)', isLog: true };
/** The position of a percentile is its number of nines, which gives the tail most of the room. */
const NINES: Scale = {
  label: 'percentile',
  ticks: [0, Math.log10(2), 1, 2, 3, 4],
  text: (nines) => `${Number((100 - 100 / 10 ** nines).toFixed(2))} %`,
};

function Report({ summary, flags, noun, isSweep, result, baseline, tables }: ReportData) {
  const stores = [
    ...result.stores.map((store, i) => ({ ...store, label: store.name, color: COLORS[i]!, isDashed: false })),
    ...(baseline?.stores ?? []).map((store, i) => ({
      ...store,
      label: `${store.name}, baseline`,
      color: BASELINE_COLORS[i]!,
      isDashed: true,
    })),
  ];
  const linesOf = (points: (store: StoreResult) => Line['points']): Line[] =>
    stores.map((store) => ({ ...store, points: points(store) }));
  const overTime = (figure: 'perSecond' | 'failed' | 'p50Ms' | 'p99Ms') =>
    linesOf(({ seconds }) => seconds.map((one) => [one.second, one[figure]]));
  const bands = stores.flatMap(({ faults, label, color }) =>
    faults.map((fault) => ({ label: `${label}: ${fault.label}`, color, from: fault.fromSecond, to: fault.toSecond })),
  );
  const { p99LimitMs, machine } = result.settings;
  const curves = linesOf(({ steps }) => steps.map(({ rate, p99Ms }) => [rate, p99Ms]));
  const rates = [...new Set(curves.flatMap(({ points }) => points.map(([rate]) => rate)))].sort((a, b) => a - b);
  const limit: Line = {
    label: `limit of ${p99LimitMs} ms`,
    isGuide: true,
    color: '#777777',
    isDashed: true,
    points: rates.map((rate) => [rate, p99LimitMs!]),
  };
  const percentiles = linesOf((store) =>
    store.percentiles.map(({ percent, ms }) => [Math.log10(100 / (100 - percent)), ms]),
  );
  const hasFailures = stores.some(({ seconds }) => seconds.some(({ failed }) => failed > 0));
  const remarks = [...bands.map(({ label, from, to }) => `${label}, from ${from} s to ${to} s`), ...result.notes];
  return (
    <main>
      <h1>{summary}</h1>
      <p>
        {result.title}
        <br />
        <code>{`keel bench ${flags}`}</code>
        <br />
        {`Started at ${result.startedAt}, on ${machine}.`}
      </p>
      {result.errors.map((error) => (
        <p key={error} role="alert">{`Error: ${error}`}</p>
      ))}
      <ul>
        {remarks.map((remark) => (
          <li key={remark}>{remark}</li>
        ))}
      </ul>
      {isSweep && (
        <Chart
          title="99th percentile of latency by offered load"
          x={{ label: `offered ${noun} per second` }}
          y={LATENCY}
          lines={[...curves, limit]}
          marks={result.stores.flatMap((store, i) => marksOf(store, COLORS[i]!))}
          caption={`◯ is the highest rate within the limit. ✕ is a step that fell behind its rate, or in which ${noun} failed.`}
        />
      )}
      <section>
        {tables.map((rows) => (
          <Table key={rows} rows={rows} />
        ))}
      </section>
      <Chart
        title="Throughput over time"
        x={TIME}
        y={{ label: `successful ${noun} per second` }}
        lines={overTime('perSecond')}
        bands={bands}
      />
      {hasFailures && (
        <Chart
          title={`Failed ${noun}`}
          x={TIME}
          y={{ label: `failed ${noun} per second` }}
          lines={overTime('failed')}
          bands={bands}
        />
      )}
      <Chart title="99th percentile over time" x={TIME} y={LATENCY} lines={overTime('p99Ms')} bands={bands} />
      <Chart title="Median over time" x={TIME} y={LATENCY} lines={overTime('p50Ms')} bands={bands} />
      <Chart
        title={isSweep ? "Percentiles at each store's best rate" : 'Percentiles'}
        x={NINES}
        y={LATENCY}
        lines={percentiles}
      />
    </main>
  );
}

function marksOf({ steps, figures }: StoreResult, color: string): Mark[] {
  return steps.flatMap(({ rate, p99Ms, outcome }): Mark[] => {
    const place = { x: rate, y: p99Ms, color };
    if (rate === figures.rateWithinLimit)
      return [{ ...place, symbol: '◯', label: `${rate.toLocaleString('en-US')}/s` }];
    return outcome === 'fell behind' || outcome.endsWith('failed') ? [{ ...place, symbol: '✕', label: '' }] : [];
  });
}

function Table({ rows }: { rows: ReportData['tables'][number] }) {
  return (
    <table>
      {rows.map((row, i) => (
        <tr key={row}>{row.map((cell, at) => (i === 0 ? <th key={at}>{cell}</th> : <td key={at}>{cell}</td>))}</tr>
      ))}
    </table>
  );
}

render(<Report {...JSON.parse(document.getElementById('data')!.textContent!)} />, document.body);
