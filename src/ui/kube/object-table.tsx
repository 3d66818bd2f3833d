import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { Window } from '../views/window.js';
import { cellOf, shownOf } from './cells.js';
import type { Kind } from './kinds.js';
import { PODS } from './kinds.js';
import type { LiveTable, Row } from './live-table.js';
import { idOf, openObject } from './place.js';
import { isInTrouble } from './pod-state.js';
import { Why } from './why.js';

interface Props {
  readonly kind: Kind;
  readonly table: LiveTable;
  readonly isWanted?: (row: Row) => boolean;
}

/** px. On narrow screens a row has two lines. */
const [ROW_HEIGHT, TALL_ROW_HEIGHT] = [26, 46];
/** Characters after which a column is cut. */
const WIDTH_MAX = 44;
/** Rows that are measured for the width of columns. */
const MEASURED = 300;

const narrow = matchMedia('(max-width: 720px)');
const isNarrow = signal(narrow.matches);
narrow.addEventListener('change', () => {
  isNarrow.value = narrow.matches;
});

/** Rows of a kind. Pods that do not run come first, and say why. */
export function ObjectTable({ kind, table, isWanted = () => true }: Props): JSX.Element {
  const all = table.rows.value;
  const columns = table.columns.value;
  if (all === null && table.error.value !== '') {
    return (
      <p class="empty" role="alert">
        {table.error}
      </p>
    );
  }
  if (all === null) return <p class="empty">Loading</p>;
  const wanted = all.filter(isWanted);
  if (wanted.length === 0 && !table.isWhole.value) return <p class="empty">Loading</p>;
  if (wanted.length === 0)
    return <p class="empty">{all.length === 0 ? `No ${kind.plural} here.` : 'None has such a name.'}</p>;
  const isPods = idOf(kind) === idOf(PODS);
  const bad = new Set(isPods ? wanted.filter((row) => isInTrouble(row, columns)) : []);
  const rows = bad.size === 0 ? wanted : [...bad, ...wanted.filter((row) => !bad.has(row))];
  const shown = shownOf(columns);
  const hasSpaces = rows.some((row) => row.namespace !== '');

  if (isNarrow.value) {
    const facts = (row: Row): string =>
      shown
        .filter(({ name }) => name !== 'Name')
        .map((column) => `${column.name} ${cellOf(row, column)}`)
        .join(', ');
    return (
      <Window
        role="group"
        aria-label={kind.plural}
        items={rows}
        rowHeight={TALL_ROW_HEIGHT}
        row={(row) => (
          <button key={row.uid} type="button" class="row tall" onClick={() => openObject(kind, row)}>
            <span>
              {hasSpaces && <span class="faint">{row.namespace}/</span>}
              {row.name}
            </span>
            {bad.has(row) ? <Why row={row} /> : <span class="faint">{facts(row)}</span>}
          </button>
        )}
      />
    );
  }

  const measured = rows.slice(0, MEASURED);
  const width = (least: number, texts: readonly string[]): string =>
    `${Math.min(WIDTH_MAX, Math.max(least, ...texts.map(({ length }) => length))) + 2}ch`;
  const widths = [
    ...(hasSpaces
      ? [
          width(
            'Namespace'.length,
            measured.map(({ namespace }) => namespace),
          ),
        ]
      : []),
    ...shown.map((column) =>
      width(
        column.name.length,
        measured.map((row) => cellOf(row, column)),
      ),
    ),
  ];
  const style = { gridTemplateColumns: `${widths.join(' ')} minmax(0, 1fr)` };
  return (
    <div class="grid">
      <div class="row cells head" style={style}>
        {hasSpaces && <span>Namespace</span>}
        {shown.map(({ name }) => (
          <span key={name}>{name}</span>
        ))}
      </div>
      <Window
        role="group"
        aria-label={kind.plural}
        items={rows}
        rowHeight={ROW_HEIGHT}
        row={(row) => (
          <button key={row.uid} type="button" class="row cells" style={style} onClick={() => openObject(kind, row)}>
            {hasSpaces && <span class="faint">{row.namespace}</span>}
            {shown.map((column) => (
              <span key={column.name} title={cellOf(row, column)}>
                {cellOf(row, column)}
              </span>
            ))}
            {bad.has(row) && <Why row={row} />}
          </button>
        )}
      />
    </div>
  );
}
