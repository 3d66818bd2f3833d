/** Operations, answers and events in the words that failures, traces and pictures use. */
import type { Kv, KvEvent, Op, OpRecord, Response } from './history.js';

const KEY_CHARS_MAX = 80;
const VALUE_CHARS_MAX = 24;
const ITEMS_MAX = 4;

export function quote(text: string, charsMax = KEY_CHARS_MAX): string {
  const quoted = JSON.stringify(text.length > charsMax ? `${text.slice(0, charsMax)}...` : text);
  return quoted.replace(/[\x7f-\x9f]/g, (control) => `\\u00${control.charCodeAt(0).toString(16)}`);
}

export function listText<T>(items: readonly T[], textOf: (item: T) => string): string {
  const more = items.length > ITEMS_MAX ? ` and ${items.length - ITEMS_MAX} more` : '';
  const shown = items.slice(0, ITEMS_MAX).map((item) => textOf(item));
  return shown.join(', ') + more || 'nothing';
}

export function rangeText({ key, rangeEnd }: { key: string; rangeEnd: string }): string {
  if (rangeEnd === '') return quote(key);
  if (rangeEnd !== '\0') return `[${quote(key)}, ${quote(rangeEnd)})`;
  return key === '\0' ? 'all keys' : `all keys from ${quote(key)}`;
}

export function pairText({ key, value, lease }: Pick<Kv, 'key' | 'value' | 'lease'>): string {
  return `${quote(key)}=${quote(value, VALUE_CHARS_MAX)}${lease === '0' ? '' : ` with lease ${lease}`}`;
}

export function kvText(kv: Kv | null | undefined): string {
  return kv ? `${pairText(kv)} (create ${kv.create}, mod ${kv.mod}, version ${kv.version})` : 'nothing';
}

export function eventText({ type, kv }: KvEvent): string {
  return type === 'put' ? `PUT ${kvText(kv)}` : `DELETE ${quote(kv.key)} (mod ${kv.mod})`;
}

export function eventsText(events: readonly KvEvent[]): string {
  return listText(events, eventText);
}

export function compareText(target: string, range: string, result: string, operand: number | bigint | string): string {
  return `${target}(${range})${result}${typeof operand === 'string' ? quote(operand, VALUE_CHARS_MAX) : operand}`;
}

export function txnText(compare: string[], success: string[], failure: string[]): string {
  const condition = compare.length > 0 ? ` if ${listText(compare, String)} then` : '';
  const otherwise = failure.length > 0 ? ` else {${listText(failure, String)}}` : '';
  return `txn${condition} {${listText(success, String)}}${otherwise}`;
}

export function opText(op: Op): string {
  switch (op.kind) {
    case 'put':
      return `put ${pairText(op)}`;
    case 'range':
      return `get ${rangeText(op)}${op.revision > 0 ? ` at revision ${op.revision}` : ''}${op.serializable ? ' (serializable)' : ''}`;
    case 'delete':
      return `delete ${rangeText(op)}`;
    case 'txn': {
      const compare = op.compare.map((c) => compareText(c.target, quote(c.key), c.result, c.operand));
      return txnText(compare, op.success.map(opText), op.failure.map(opText));
    }
    case 'keepalive':
      return `renew lease ${op.lease}`;
    case 'log':
      return 'read the log';
    default:
      return `${op.kind} lease ${op.lease}`;
  }
}

function resultText(response: Response): string {
  switch (response.kind) {
    case 'put':
      return response.prev === null ? 'ok' : `replaced ${kvText(response.prev)}`;
    case 'range':
      return listText(response.kvs, kvText);
    case 'delete':
      return `deleted ${response.prevs.length > 0 ? listText(response.prevs, kvText) : response.deleted}`;
    case 'txn':
      return `${response.succeeded ? 'then' : 'else'} {${listText(response.responses, resultText)}}`;
    default:
      return 'ok';
  }
}

export function answerText({ op, response, outcome, error }: OpRecord): string {
  if (response === null)
    return error === undefined ? 'no response yet' : `${outcome === 'fail' ? 'rejected' : 'outcome unknown'}: ${error}`;
  const isGone = op.kind === 'keepalive' && response.kind === 'lease' && response.ttl <= 0;
  return `${isGone ? 'the lease is gone' : resultText(response)}, revision ${response.revision}`;
}

/** Describes an operation and its outcome in one line. */
export function describe(record: OpRecord): string {
  const { id, client, member, op } = record;
  return `call ${id} of client ${client} at ${member}: ${opText(op)} -> ${answerText(record)}`;
}

export function contrast(expected: string, seen: string): string {
  return `\n  expected: ${expected}\n  seen:     ${seen}`;
}

/** Contrasts the first parts in which two answers differ, since a long answer is not printed in full. */
export function contrastAnswers(expected: Response, seen: Response): string {
  const firstDifference = <T>(a: T[], b: T[], textOf: (item: T | undefined) => string): number =>
    (a.length > b.length ? a : b).findIndex((_, i) => textOf(a[i]) !== textOf(b[i]));
  const whole = (response?: Response) => (response ? `${resultText(response)}, revision ${response.revision}` : '');
  if (expected.kind === 'range' && seen.kind === 'range') {
    const at = firstDifference(expected.kvs, seen.kvs, kvText);
    if (at >= 0) return ` in key number ${at + 1}${contrast(kvText(expected.kvs[at]), kvText(seen.kvs[at]))}`;
  }
  if (expected.kind === 'txn' && seen.kind === 'txn') {
    const branch = (succeeded: boolean) => (succeeded ? 'the conditions hold' : 'a condition fails');
    if (expected.succeeded !== seen.succeeded) return contrast(branch(expected.succeeded), branch(seen.succeeded));
    const at = firstDifference(expected.responses, seen.responses, whole);
    const [right, wrong] = [expected.responses[at], seen.responses[at]];
    if (right && wrong) return ` in operation ${at + 1}${contrastAnswers(right, wrong)}`;
  }
  if (whole(expected) === whole(seen)) return contrast(JSON.stringify(expected), JSON.stringify(seen));
  return contrast(whole(expected), whole(seen));
}
