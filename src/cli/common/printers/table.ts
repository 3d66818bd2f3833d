import type { Rows } from './output.js';

/** Draws a table, with the titles in upper case and centred. */
export function tableText({ header, rows }: Rows): string {
  const titles = header.map((title) => title.toUpperCase().replaceAll('_', ' '));
  const widths = titles.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i]!.length)));
  const border = ([left, middle, right]: string): string =>
    `${left}${widths.map((width) => '─'.repeat(width + 2)).join(middle)}${right}\n`;
  const line = (cells: readonly string[]): string => `│ ${cells.join(' │ ')} │\n`;
  const top = line(titles.map((title, i) => centre(title, widths[i]!)));
  const body = rows.map((row) => line(row.map((cell, i) => cell.padStart(widths[i]!)))).join('');
  return border('┌┬┐') + top + (body && border('├┼┤')) + body + border('└┴┘');
}

function centre(text: string, width: number): string {
  return text.padStart(text.length + Math.floor((width - text.length) / 2)).padEnd(width);
}
