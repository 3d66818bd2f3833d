import type { TopRequest, TopRow, TopTable } from '../../../../base/wire/index.js';
import { TOP_SORTS, TOP_TABLES, TopResponse } from '../../../../base/wire/index.js';
import { addRow, newRow, weightOf } from './tally.js';

/** Length of `callsPerSecond`. */
export const CHART_SECONDS = 60;

/** Minimum load against which percentages are computed. Otherwise the only caller of a quiet cluster would show 100 %. */
const QUIET_LOAD_PER_SECOND = 200;
const QUIET_SECONDS_MIN = 10;

/** Figure that a request ranks by; undefined if its `sort` is unknown. */
export function figureOf({ sort }: TopRequest): (typeof TOP_SORTS)[keyof typeof TOP_SORTS] | undefined {
  const name = sort === '' ? 'load' : sort;
  return Object.hasOwn(TOP_SORTS, name) ? TOP_SORTS[name as keyof typeof TOP_SORTS] : undefined;
}

/** Adds up the reports of several periods or of several members. Keeps the rows that the request asks for. */
export function addReports(reports: readonly TopResponse[], request: TopRequest): TopResponse {
  const total = newRow();
  const sum = TopResponse.make({ total, callsPerSecond: new Array<number>(CHART_SECONDS).fill(0) });
  for (const report of reports) {
    if (report.total !== null) addRow(total, report.total);
    total.estimated ||= report.total?.estimated === true;
    sum.seconds = Math.max(sum.seconds, report.seconds);
    sum.callsPerSecond = sum.callsPerSecond.map((calls, i) => calls + (report.callsPerSecond[i] ?? 0));
  }
  for (const name of TOP_TABLES) {
    sum[name] = addTables(
      reports.flatMap((report) => report[name] ?? []),
      request,
    );
  }
  total.load = Math.round(total.load);
  sum.fullLoad = Math.max(total.load, QUIET_LOAD_PER_SECOND * Math.max(QUIET_SECONDS_MIN, sum.seconds));
  return sum;
}

function addTables(tables: readonly TopTable[], request: TopRequest): TopTable {
  const sums = new Map<string, { readonly sum: TopRow; inPartial: number }>();
  for (const { rows, partial } of tables) {
    for (const row of rows) {
      const entry = sums.get(row.name) ?? { sum: newRow(row.name), inPartial: 0 };
      sums.set(row.name, entry);
      addRow(entry.sum, row);
      entry.sum.estimated ||= row.estimated;
      if (partial) entry.inPartial++;
    }
  }
  const partialCount = tables.filter(({ partial }) => partial).length;
  const figure = figureOf(request) ?? 'load';
  const ranked = [...sums.values()].sort(
    ({ sum: a }, { sum: b }) => b[figure] - a[figure] || weightOf(b) - weightOf(a),
  );
  const rows = ranked.slice(0, request.limit).map(({ sum, inPartial }) => ({
    ...sum,
    load: Math.round(sum.load),
    // A partial table that lacks a name may have dropped it.
    estimated: sum.estimated || inPartial < partialCount,
  }));
  return { rows, partial: partialCount > 0 || ranked.length > rows.length };
}
