/** Writes cluster.config.json. Edits keep all other text, whereas jsonc-parser's `modify` would drop the comments beside an edit. */
import { readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import type { Node } from 'jsonc-parser';
import { applyEdits, getNodeValue } from 'jsonc-parser';
import { writeDurably } from '../base/util/files/durable-file.js';
import { readText, utf8Of } from '../base/util/files/text-file.js';
import { syntaxTreeOf } from './cluster-config.js';

/** A member as the file has it. */
export interface MemberEntry {
  readonly name: string;
  readonly listenClientUrls: string;
  readonly listenPeerUrls: string;
  readonly dataDir?: string;
}

/** The member's peer port is the one after its client port. */
export function entryOf(name: string, host: string, clientPort: number): MemberEntry {
  return { name, listenClientUrls: `http://${host}:${clientPort}`, listenPeerUrls: `http://${host}:${clientPort + 1}` };
}

/** The first three members have the ports of etcd's own example. The others stay below the ephemeral ports. */
export function writeDefaultConfig(file: string, size: number): void {
  const members = Array.from({ length: size }, (_, i) => {
    const port = [2379, 22379][i] ?? 32379 + 2 * (i - 2);
    return { ...entryOf(`infra${i + 1}`, '127.0.0.1', port), flags: {} };
  });
  writeFileSync(file, `${JSON.stringify({ dataDir: 'data', members, flags: {} }, null, 2)}\n`, { flag: 'wx' });
}

/** Replaces the file atomically, and keeps its line ends, its mode and a symbolic link to it. */
export function editConfig(file: string, edit: (text: string) => string): void {
  const lineEnd = utf8Of(readFileSync(file)).includes(13) ? '\r\n' : '\n';
  const text = edit(readText(file)).replaceAll('\n', lineEnd);
  writeDurably(realpathSync(file), text, { mode: statSync(file).mode });
}

export function withMember(text: string, entry: MemberEntry): string {
  const list = memberListOf(text);
  const last = list.children!.at(-1)!;
  const indent = /^[ \t]*/.exec(text.slice(text.lastIndexOf('\n', last.offset) + 1))![0];
  const isOneLine = !text.slice(last.offset, endOf(last)).includes('\n');
  const json = JSON.stringify(entry, null, indent.includes('\t') ? '\t' : 2);
  const lines = isOneLine ? json.replace(/\n\s*/g, ' ') : json.replaceAll('\n', `\n${indent}`);
  const hasTrailingComma = commaAfter(text, last) !== null;
  const end = text.slice(0, endOf(list) - 1).trimEnd().length;
  const comments = text.slice(endOf(last), end);
  const content = hasTrailingComma ? `${comments}\n${indent}${lines},` : `,${comments}\n${indent}${lines}`;
  return text.slice(0, endOf(last)) + content + text.slice(end);
}

export function withoutMember(text: string, name: string): string {
  const items = memberListOf(text).children!;
  const at = items.findIndex((item) => getNodeValue(item).name === name);
  const item = items[at];
  if (item === undefined) return text;
  const comma = commaAfter(text, item) ?? commaAfter(text, items[at - 1]!)!;
  // Remove the member's lines too, unless something else is on them.
  const before = /\n[ \t]*$/.exec(text.slice(0, item.offset))?.[0] ?? '';
  const start = /^,?[ \t]*\n/.test(text.slice(endOf(item))) ? item.offset - before.length : item.offset;
  return applyEdits(text, [
    { offset: start, length: endOf(item) - start, content: '' },
    { offset: comma, length: 1, content: '' },
  ]);
}

function memberListOf(text: string): Node {
  const fields = syntaxTreeOf(text, 'the configuration file').children!;
  return fields.findLast((field) => field.children![0]!.value === 'members')!.children![1]!;
}

function endOf({ offset, length }: Node): number {
  return offset + length;
}

/** @returns the offset of the comma that follows an item of a list, or null if there is none */
function commaAfter(text: string, item: Node): number | null {
  const found = /^(?:\s|\/\/.*\n|\/\*(?:[^*]|\*(?!\/))*\*\/)*,/.exec(text.slice(endOf(item)));
  return found === null ? null : endOf(item) + found[0].length - 1;
}
