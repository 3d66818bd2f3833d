import { quoteLatin1 } from '../../../base/go/quote.js';
import type { TopResponse } from '../../../base/wire/index.js';
import { TOP_TABLES, TopRow } from '../../../base/wire/index.js';
import { formatBytes } from '../../../tools/terminal/format-bytes.js';
import { columnLines, shownName } from '../../common/printers/columns.js';
import { terminalSafeJson } from '../../common/printers/json.js';
import type { Output } from '../../common/printers/output.js';
import { limitRows, memberJson, memberName } from '../limit/output.js';

type Table = (typeof TOP_TABLES)[number];

const TITLES = { clients: 'client', connections: 'connection', users: 'user', calls: 'call', prefixes: 'prefix' };
const FIGURES = ['load', 'calls', 'in', 'out', 'keys read', 'errors', 'watches', 'backlog'];

export const TOP_OUTPUT: Output<TopResponse> = {
  simple: (report, hex) => `${topLines(report, hex).join('\n')}\n`,
  rows: (report) => ({
    header: [...FIGURES, 'by', 'name'],
    rows: TOP_TABLES.flatMap((table) =>
      rowsOf(report, table).map((row) => [...cellsOf(row, report), TITLES[table], nameOf(row, table, false)]),
    ),
  }),
  json(report) {
    const { name: _, ...total } = jsonOf(report.total ?? TopRow.make());
    return terminalSafeJson({
      seconds: report.seconds,
      members: report.members.map(memberJson),
      total,
      ...Object.fromEntries(TOP_TABLES.map((table) => [table, rowsOf(report, table).map(jsonOf)])),
      calls_per_second: report.callsPerSecond,
    });
  },
};

/** Lines of the format `simple`. */
export function topLines(report: TopResponse, hex: boolean): string[] {
  const counted = report.members.filter(({ error }) => error === '').map(memberName);
  const { calls, bytesIn, bytesOut, errors, watches, estimated } = report.total ?? TopRow.make();
  const mark = estimated ? '~' : '';
  const tables = TOP_TABLES.map((table) => ({
    header: [...FIGURES, TITLES[table]],
    rows: rowsOf(report, table).map((row) => [...cellsOf(row, report), nameOf(row, table, hex)]),
  }));
  const widths = FIGURES.map((_, i) => Math.max(0, ...tables.flatMap(({ rows }) => rows.map((row) => row[i]!.length))));
  const hasLimits = report.members.some(({ limits }) => limits.length > 0);
  const hasEstimates = TOP_TABLES.some((table) => rowsOf(report, table).some((row) => row.estimated));
  return [
    `Last ${report.seconds} s of ${counted.join(', ')}`,
    `calls: ${mark}${calls}, in: ${mark}${formatBytes(bytesIn)}, out: ${mark}${formatBytes(bytesOut)}, errors: ${errors}, watches: ${watches}`,
    ...report.members.flatMap((member) =>
      member.error === '' ? [] : [`${memberName(member)} is not counted: ${member.error}`],
    ),
    ...(hasLimits ? ['', ...columnLines(limitRows(report.members))] : []),
    ...tables.flatMap((table) => ['', ...columnLines(table, widths)]),
    ...(hasEstimates ? ['~ marks estimates.'] : []),
  ];
}

function rowsOf(report: TopResponse, table: Table): TopRow[] {
  return report[table]?.rows ?? [];
}

function cellsOf(row: TopRow, { fullLoad }: TopResponse): string[] {
  const share = `${Math.round((100 * row.load) / Math.max(1, fullLoad))}%`;
  const { calls, bytesIn, bytesOut, keysRead, errors, watches, backlog } = row;
  const cells = [share, calls, formatBytes(bytesIn), formatBytes(bytesOut), keysRead, errors, watches, backlog];
  return cells.map((cell) => (row.estimated && cell !== 0 ? `~${cell}` : `${cell}`));
}

function nameOf({ name }: TopRow, table: Table, hex: boolean): string {
  if (name === '') return table === 'users' ? '(anonymous)' : '(none)';
  return shownName(name, { hex: hex && table === 'prefixes' });
}

function jsonOf({ name, load, calls, bytesIn, bytesOut, keysRead, errors, watches, backlog, estimated }: TopRow) {
  const bytes = Buffer.from(name, 'latin1');
  const text = bytes.toString();
  return {
    name: Buffer.from(text).equals(bytes) ? text : quoteLatin1(name),
    load,
    calls,
    bytes_in: bytesIn,
    bytes_out: bytesOut,
    keys_read: keysRead,
    errors,
    watches,
    backlog,
    estimated,
  };
}
