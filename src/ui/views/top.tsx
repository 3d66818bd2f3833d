import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { fromBase64, shown } from '../api/bytes.js';
import { ApiError, read } from '../api/call.js';
import type { TopAnswer, TopFigure, TopRow, TopTable } from '../api/messages.js';
import { isVisible } from '../state/while-visible.js';
import { LimitTable } from './limit-table.js';
import { grouped, size } from './number-formats.js';

const POLL_MS = 2000;
const ROWS = 5;

const TABLES: readonly (readonly [TopTable, string])[] = [
  ['clients', 'Client'],
  ['connections', 'Connection'],
  ['users', 'User'],
  ['calls', 'Call'],
  ['prefixes', 'Prefix'],
];

const COLUMNS: readonly (readonly [figure: TopFigure, sort: string, title: string])[] = [
  ['load', 'load', 'Load'],
  ['calls', 'calls', 'Calls'],
  ['bytes_in', 'in', 'In'],
  ['bytes_out', 'out', 'Out'],
  ['keys_read', 'keys', 'Keys read'],
  ['errors', 'errors', 'Errors'],
  ['watches', 'watches', 'Watches'],
  ['backlog', 'backlog', 'Backlog'],
];

/** By gRPC's code. An etcd knows no such path. */
const REFUSALS: Readonly<Record<number, string>> = {
  5: 'This view needs Keel, and this server is etcd.',
  7: 'Only users with the role root may see who uses the store.',
};

/** The view of `keelctl top`. */
export function TopView(): JSX.Element {
  const [sort, setSort] = useState('load');
  const [answer, setAnswer] = useState<TopAnswer | null>(null);
  const [error, setError] = useState('');
  useEffect(() => {
    if (!isVisible.value) return;
    let timer = 0;
    let gone = false;
    const poll = async (): Promise<void> => {
      try {
        const found = await read<TopAnswer>('keel/top', { sort, limit: ROWS });
        if (!gone) setAnswer(found);
        setError('');
      } catch (err) {
        setError((err instanceof ApiError && REFUSALS[err.code]) || (err as Error).message);
      }
      if (!gone) timer = setTimeout(() => void poll(), POLL_MS);
    };
    void poll();
    return () => {
      gone = true;
      clearTimeout(timer);
    };
  }, [sort, isVisible.value]);
  if (error !== '') return <p class="empty">{error}</p>;
  if (answer === null) return <p class="empty">Loading</p>;
  const hasEstimates = TABLES.some(([table]) => answer[table].rows?.some(({ estimated }) => estimated));
  const fullLoad = Number(answer.full_load ?? 1);
  return (
    <main class="list top">
      <Chart calls={answer.calls_per_second.map(Number)} />
      <p class="faint">
        {answer.total.estimated && '~'}
        {grouped(Number(answer.total.calls ?? 0))} calls in the last {answer.seconds ?? 0} s.
        {hasEstimates && ' A ~ marks an estimate.'}
      </p>
      {answer.members.map(
        ({ ID, name = ID, error: why }) =>
          why !== undefined && (
            <p key={ID} role="alert">
              {name} is not counted: {why}.
            </p>
          ),
      )}
      <LimitTable members={answer.members} />
      {TABLES.map(([table, title]) => (
        <table key={table} aria-label={title}>
          <thead>
            <tr>
              <th>{title}</th>
              {COLUMNS.map(([figure, by, name]) => (
                <th key={figure} class="number" aria-sort={by === sort ? 'descending' : undefined}>
                  <button type="button" onClick={() => setSort(by)}>
                    {name}
                  </button>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {answer[table].rows?.map((row) => (
              <Row key={row.name} row={row} fullLoad={fullLoad} nameless={table === 'users' ? 'anonymous' : 'none'} />
            ))}
          </tbody>
        </table>
      ))}
    </main>
  );
}

function Row({ row, fullLoad, nameless }: { row: TopRow; fullLoad: number; nameless: string }): JSX.Element {
  const cell = (figure: TopFigure): string => {
    const value = Number(row[figure] ?? 0);
    const mark = row.estimated && value > 0 ? '~' : '';
    if (figure === 'load') return `${mark}${Math.round((100 * value) / fullLoad)} %`;
    return mark + (figure.startsWith('bytes') ? size(value) : grouped(value));
  };
  return (
    <tr>
      <th scope="row">
        {row.name === undefined ? <span class="faint">{nameless}</span> : <code>{shown(fromBase64(row.name))}</code>}
      </th>
      {COLUMNS.map(([figure]) => (
        <td key={figure} class="number">
          {cell(figure)}
        </td>
      ))}
    </tr>
  );
}

/** A bar for each second of the last minute. */
function Chart({ calls }: { readonly calls: readonly number[] }): JSX.Element {
  const most = Math.max(...calls);
  const label = `Calls per second in the last minute, at most ${grouped(most)}`;
  return (
    <figure>
      <figcaption class="faint">{label}</figcaption>
      <svg role="img" aria-label={label} viewBox={`0 0 ${calls.length} 1`} preserveAspectRatio="none">
        {calls.map((count, second) => {
          const height = count / Math.max(1, most);
          return <rect key={second} x={second} y={1 - height} width={0.8} height={height} />;
        })}
      </svg>
    </figure>
  );
}
