import type { Io } from '../../../tools/terminal/io.js';
import type { JsonFields } from '../../common/printers/json.js';
import { jsonObject, terminalSafeJson } from '../../common/printers/json.js';

export function base64(key: string): string {
  return Buffer.from(key, 'latin1').toString('base64');
}

export function keyCount(count: number): string {
  return count === 1 ? '1 key' : `${count} keys`;
}

/** Prints one JSON object whose last field is a list, without holding that list in memory. */
export async function printJson(
  io: Io,
  fields: JsonFields,
  listName: string,
  items: AsyncIterable<object> | Iterable<object>,
): Promise<void> {
  let text = `${jsonObject(fields).text.slice(0, -1)},"${listName}":[`;
  let separator = '';
  for await (const item of items) {
    text += separator + terminalSafeJson(item).text;
    separator = ',';
    if (text.length < 1 << 16) continue;
    io.out(text);
    text = '';
  }
  io.out(`${text}]}\n`);
}
