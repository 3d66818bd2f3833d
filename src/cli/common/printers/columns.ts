import { quoteLatin1 } from '../../../base/go/quote.js';
import type { Rows } from './output.js';

/** Lines of a table without borders. Figures are aligned to the right; the last column has the names, of any length. */
export function columnLines({ header, rows }: Rows, leastWidths: readonly number[] = []): string[] {
  const lines = [header.map((title) => title.toUpperCase()), ...rows];
  const widths = header.map((_, i) => Math.max(leastWidths[i] ?? 0, ...lines.map((line) => line[i]!.length)));
  return lines.map((line) =>
    line.map((cell, i) => (i === line.length - 1 ? cell : cell.padStart(widths[i]!))).join('  '),
  );
}

/** Quotes a name that has control characters or is not UTF-8, or that could be taken for a sum. */
export function shownName(name: string, { hex = false } = {}): string {
  const bytes = Buffer.from(name, 'latin1');
  if (hex) return bytes.toString('hex').replace(/../g, '\\x$&');
  const text = bytes.toString();
  const quoted = quoteLatin1(name);
  return quoted === `"${text}"` && !/^\(|\s/.test(text) ? text : quoted;
}
