import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { History, Write } from '../history.js';
import { isDeleting, titleOf } from '../objects.js';

/** A check returns this for a write or an object that its rule says nothing about. Such a call does not count as reaching the rule. */
export const NOT_APPLICABLE = null;

/** What breaks a rule, in words. False and undefined mean that the rule applies, and holds. */
export type Finding = string | false | undefined | typeof NOT_APPLICABLE;

export interface Rule {
  readonly says: string;
  /** The function of Kubernetes 1.37 that keeps the rule. Directories are below pkg/controller/. */
  readonly upstream: string;
  /** The kind of the objects that it checks. Default: all. */
  readonly kind?: string;
  /** The controller whose writes it checks. Default: all clients. */
  readonly actor?: string;
  /** Whether Kubernetes keeps it only while the cluster is calm, as History defines that. */
  readonly needsCalm?: boolean;
  /** Checks a write, which the history holds already. */
  onWrite?(write: Write, history: History): Finding;
  /** Checks an object when the cluster has settled after the faults, while pods may still be rejected or unready. */
  afterFaults?(object: KubeObject, history: History): Finding;
  /** Checks an object when the cluster has settled again, after all pods were allowed to become ready. */
  atEnd?(object: KubeObject, history: History): Finding;
}

export type Stage = 'afterFaults' | 'atEnd';

export interface Violation {
  readonly rule: Rule;
  readonly seen: string;
}

/** Returns the object as it was before a write that begins its deletion. */
export function victimOf({ before, after }: Write): KubeObject | undefined {
  return before !== undefined && !isDeleting(before) && (after === undefined || isDeleting(after)) ? before : undefined;
}

/** Compares fields of an object's status with their true values. An absent number is 0. */
export function wrongStatus(object: KubeObject, truth: Record<string, unknown>): Finding {
  const field = Object.keys(truth).find((name) => (object.status[name] ?? 0) !== truth[name]);
  return field && `${titleOf(object)} has status.${field} ${object.status[field] ?? 0} instead of ${truth[field]}`;
}

/** Compares two lists of names, in any order. */
export function wrongNames(subject: string, actual: readonly string[], wanted: readonly string[]): Finding {
  const [has, wants] = [actual, wanted].map((names) => names.toSorted().join(', '));
  return has !== wants && `${subject} [${has}] instead of [${wants}]`;
}
