import { quoteLatin1 } from '../../../base/go/quote.js';
import type { Ranking, Usage } from '../../../base/store/usage.js';
import { formatBytes } from '../../../tools/terminal/format-bytes.js';
import { columnLines, shownName } from '../../common/printers/columns.js';
import type { JsonFields } from '../../common/printers/json.js';
import { jsonObject } from '../../common/printers/json.js';
import type { FieldLine, Output, Rows } from '../../common/printers/output.js';

export interface Report {
  readonly ranking: Pick<Ranking, 'largest' | 'others' | 'total'>;
  readonly revision: number;
  /** Whether the user may read only a part of the prefix. */
  readonly isPartial: boolean;
}

export const USAGE_OUTPUT: Output<Report> = {
  simple: (report, hex) => `${columnLines(rowsOf(report, hex)).join('\n')}\n`,
  rows: (report) => rowsOf(report, false),
  json({ ranking: { largest, others, total }, revision, isPartial }) {
    const base64 = (name: string): string => Buffer.from(name, 'latin1').toString('base64');
    return jsonObject([
      ['revision', revision],
      ['partial', isPartial],
      ['prefixes', largest.map((group) => jsonObject([['prefix', base64(group.name)], ...jsonOf(group)]))],
      ['others', jsonObject([['prefixes', others.groups], ...jsonOf(others)])],
      ['total', jsonObject(jsonOf(total))],
    ]);
  },
  fields: ({ ranking: { largest, others, total }, revision, isPartial }) => [
    ['Revision', revision],
    ['Partial', isPartial],
    ...fieldsOf(total, 'Total'),
    ['OtherPrefixes', others.groups],
    ...largest.flatMap((group): FieldLine[] => ['', ['Prefix', quoteLatin1(group.name)], ...fieldsOf(group, '')]),
  ],
};

function rowsOf({ ranking: { largest, others, total } }: Report, hex: boolean): Rows {
  const row = ({ keys, bytes, oldRevisions, oldBytes }: Usage, name: string): string[] => [
    `${keys}`,
    formatBytes(bytes),
    `${oldRevisions}`,
    formatBytes(oldBytes),
    name,
  ];
  return {
    header: ['keys', 'size', 'old revisions', 'old size', 'prefix'],
    rows: [
      ...largest.map((group) => row(group, shownName(group.name, { hex }))),
      ...(others.groups > 0 ? [row(others, `(${others.groups} more)`)] : []),
      row(total, '(total)'),
    ],
  };
}

function jsonOf({ keys, bytes, oldRevisions, oldBytes }: Usage): JsonFields {
  return Object.entries({ keys, bytes, old_revisions: oldRevisions, old_bytes: oldBytes });
}

function fieldsOf({ keys, bytes, oldRevisions, oldBytes }: Usage, of: string): FieldLine[] {
  return [
    [`${of}Keys`, keys],
    [`${of}Bytes`, bytes],
    [`${of}OldRevisions`, oldRevisions],
    [`${of}OldBytes`, oldBytes],
  ];
}
