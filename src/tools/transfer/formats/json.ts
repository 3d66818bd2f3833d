/** The formats that are JSON. An unknown field is refused, since it may be a typo, or the sign of another encoding of the values. */
import { quote } from '../../../base/go/quote.js';
import { isBase64 } from '../../../base/util/bytes/base64.js';
import type { Entry } from './entry.js';
import { InputError, utf8Bytes } from './entry.js';
import type { JsonNode } from './json-tree.js';
import { parseJson } from './json-tree.js';

const RECORD_FIELDS = ['key', 'key_base64', 'value', 'value_base64', 'lease'];
const RESPONSE_FIELDS = ['header', 'kvs', 'more', 'count'];
const KV_FIELDS = ['key', 'value', 'lease', 'create_revision', 'mod_revision', 'version'];
const CONSUL_FIELDS = ['key', 'value', 'flags', 'namespace', 'partition'];
const CONSUL_API_FIELDS = [
  'Key',
  'Value',
  'Flags',
  'Namespace',
  'Partition',
  'Session',
  'LockIndex',
  'CreateIndex',
  'ModifyIndex',
];
/** These fields show that a record comes from etcdctl or Consul, which encode it in base64. */
const FOREIGN_FIELDS = ['create_revision', 'mod_revision', 'flags', 'Flags'];
/** A record in printable ASCII without escapes needs no parser, which would take half of the time to check a file. */
const PLAIN_RECORD = /^\{"key":"([ !#-[\]-~]*)","value":"([ !#-[\]-~]*)"\}$/;

type Fields = Partial<Record<string, JsonNode>>;

/** Tells the format of a file that is one JSON value. */
export function formatOf({ type, text, line, children }: JsonNode): 'jsonl' | 'etcdctl' | 'consul' | 'json' {
  if (type === 'literal' && text === 'null')
    throw new InputError(
      line,
      'the file has only null, which jq prints for a missing field, as when a get finds no keys',
    );
  if (type === 'list') return formatOfList(children);
  if (children.some(isPartOfResponse)) return 'etcdctl';
  return isRecord(children.map(({ name }) => name)) ? 'jsonl' : 'json';
}

function formatOfList(items: readonly JsonNode[]): 'etcdctl' | 'consul' {
  if (items.some((item) => hasField(item, 'create_revision', 'mod_revision'))) return 'etcdctl';
  // A list of our own records looks like Consul's but for the flags, and a text such as "true" is valid base64.
  const other = items.find((item) => !hasField(item, 'flags', 'Flags'));
  if (other === undefined) return 'consul';
  if (!hasField(other, 'key', 'Key', 'key_base64'))
    throw new InputError(other.line, 'an item of the list is not a record with "key" and "value"');
  const advice = areRecords(items) ? `; if the values are plain text, make JSON Lines with "jq -c '.[]'"` : '';
  throw new InputError(other.line, `an item of the list lacks Consul's field "flags"${advice}`, 'consul');
}

function areRecords(items: readonly JsonNode[]): boolean {
  try {
    for (const item of items) recordEntry(item);
    return true;
  } catch {
    return false;
  }
}

function hasField({ children }: JsonNode, ...names: string[]): boolean {
  return children.some(({ name }) => names.includes(name));
}

function isPartOfResponse({ name, type, children }: JsonNode): boolean {
  if (name === 'header') return children.some((field) => field.name === 'revision');
  return name === 'kvs' && type === 'list';
}

/** Whether a map with these names is the export of one key, or what is left of it, and not a flat map. */
export function isRecord(names: readonly string[]): boolean {
  const known = names.map((name) => name.toLowerCase()).filter((name) => RECORD_FIELDS.includes(name));
  return known.some((name) => name.startsWith('key')) && (known.length > 1 || names.length === 1);
}

/** Reads one line of JSON Lines. */
export function lineEntry(text: string, line: number): Entry {
  const plain = PLAIN_RECORD.exec(text);
  if (plain === null) return recordEntry(parseJson(text, line));
  return { key: plain[1]!, value: Buffer.from(plain[2]!, 'latin1'), line, isLeased: false };
}

/** Reads one record of an export. */
export function recordEntry(node: JsonNode): Entry {
  const { line } = node;
  if (hasField(node, ...FOREIGN_FIELDS))
    throw new InputError(line, 'this is one item from a list of etcdctl or Consul; import the whole list');
  const fields = fieldsOf(node, RECORD_FIELDS, 'json');
  const bytes = (name: string, text: JsonNode | undefined, base64: JsonNode | undefined): Buffer => {
    if (base64 && !text) return base64Bytes(base64);
    if (!text || base64) throw new InputError(line, `a record needs either "${name}" or "${name}_base64"`, 'json');
    if (isNull(text)) throw new InputError(line, `"${name}" is null; an empty text is ""`);
    return scalarBytes(text);
  };
  const key = bytes('key', fields.key, fields.key_base64).toString('latin1');
  return { key, value: bytes('value', fields.value, fields.value_base64), line, isLeased: isSet(fields.lease) };
}

/** Reads the output of `etcdctl get -w json`, or only its list `kvs`. etcdctl leaves out every field that is empty. */
export function* etcdctlEntries(root: JsonNode): Generator<Entry> {
  const { kvs, more, count }: Fields = root.type === 'list' ? { kvs: root } : fieldsOf(root, RESPONSE_FIELDS);
  if (more && isSet(more))
    throw new InputError(more.line, 'the file says "more", so it lacks some keys; repeat the get without --limit');
  const items = kvs ? childrenOf(kvs, 'list') : [];
  let hasValue = false;
  for (const item of items) {
    const { key, value: encoded, lease } = fieldsOf(item, KV_FIELDS);
    const value = base64Bytes(encoded);
    hasValue ||= value.length > 0;
    yield { key: base64Bytes(key).toString('latin1'), value, line: (key ?? item).line, isLeased: isSet(lease) };
  }
  if (!hasValue && (items.length > 0 || isSet(count)))
    throw new InputError(
      root.line,
      'the file has no value at all, as after --keys-only or --count-only; if all values are empty, use the command export',
    );
}

/** Reads the output of `consul kv export` or of Consul's HTTP API. A folder is a key like any other there, and stays one. */
export function* consulEntries(root: JsonNode, warn: (text: string) => void): Generator<Entry> {
  let flagged = 0;
  for (const item of childrenOf(root, 'list')) {
    const fields = fieldsOf(item, hasField(item, 'Key') ? CONSUL_API_FIELDS : CONSUL_FIELDS);
    const { key = fields.Key, value = fields.Value, flags = fields.Flags } = fields;
    if (!key || isNull(key) || !value) throw new InputError(item.line, 'a record needs "key" and "value"');
    if (isSet(flags)) flagged++;
    yield { key: scalarBytes(key).toString('latin1'), value: base64Bytes(value), line: key.line, isLeased: false };
  }
  if (flagged > 0) warn(`Consul's flags are not imported; they are set on ${flagged} of the keys`);
}

export function* mapEntries(root: JsonNode): Generator<Entry> {
  for (const node of childrenOf(root, 'map')) {
    const { name, line } = node;
    yield { key: utf8Bytes(name, line).toString('latin1'), value: scalarBytes(node), line, isLeased: false };
  }
}

export function nestedError(line: number, name: string, type: 'map' | 'list'): InputError {
  return new InputError(
    line,
    `${quote(name)} has a nested ${type}; write each key in full, or put the value in quotes`,
  );
}

function childrenOf(node: JsonNode, type: 'map' | 'list'): JsonNode[] {
  if (node.type !== type) throw new InputError(node.line, `expected a ${type}, but found a ${node.type}`);
  return node.children;
}

function fieldsOf(node: JsonNode, known: readonly string[], otherFormat?: 'json'): Fields {
  const fields: Fields = {};
  for (const field of childrenOf(node, 'map')) {
    const { name, line } = field;
    if (!known.includes(name))
      throw new InputError(line, `unknown field ${quote(name)}; the fields are ${known.join(', ')}`, otherFormat);
    if (fields[name]) throw new InputError(line, `duplicate field ${quote(name)}`);
    fields[name] = field;
  }
  return fields;
}

function scalarBytes({ type, name, text, line }: JsonNode): Buffer {
  if (type === 'map' || type === 'list') throw nestedError(line, name, type);
  return utf8Bytes(text, line);
}

/** Go writes empty bytes as null, or not at all. */
function base64Bytes(node: JsonNode | undefined): Buffer {
  if (node === undefined || isNull(node)) return Buffer.alloc(0);
  if (node.type !== 'string' || !isBase64(node.text)) throw new InputError(node.line, `"${node.name}" is not base64`);
  return Buffer.from(node.text, 'base64');
}

function isNull({ type, text }: JsonNode): boolean {
  return type === 'literal' && text === 'null';
}

function isSet(node: JsonNode | undefined): boolean {
  return node !== undefined && !['0', 'false', 'null'].includes(node.text);
}
