import type { Op, Subject } from './history.js';
import { inRange } from './history.js';

export function overlaps(a: Subject, b: Subject): boolean {
  if (a.key === undefined || b.key === undefined) return a.lease !== undefined && a.lease === b.lease;
  return inRange(a.key, b.key, b.rangeEnd ?? '') || inRange(b.key, a.key, a.rangeEnd ?? '');
}

export function concerns(some: readonly Subject[], others: readonly Subject[]): boolean {
  return some.some((subject) => others.some((other) => overlaps(subject, other)));
}

export function changedBy(call: { readonly subjects: readonly Subject[] }): Subject[] {
  return call.subjects.filter(({ isChanged }) => isChanged);
}

export function writesKeys(call: { readonly subjects: readonly Subject[] }): boolean {
  return changedBy(call).some(({ key }) => key !== undefined);
}

export function subjectsOf(op: Op): Subject[] {
  if (op.kind === 'txn') return [...op.success, ...op.failure].flatMap(subjectsOf);
  return op.kind === 'log' ? [] : [{ ...op, isChanged: op.kind !== 'range' }];
}
