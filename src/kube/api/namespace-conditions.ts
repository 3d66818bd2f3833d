/** Status conditions of a namespace in deletion, which tell what is left in it. */
import type { Condition } from './conditions.js';
import { withCondition } from './conditions.js';

export interface Remaining {
  /** Number of remaining objects by resource (`pods.`, `deployments.apps`). */
  readonly counts: Map<string, number>;
  /** Number of remaining objects by finalizer. */
  readonly finalizers: Map<string, number>;
  readonly errors: string[];
  /** Group versions whose discovery failed. */
  readonly undiscovered: readonly string[];
  /** Longest grace period of the remaining objects, in seconds. */
  grace: number;
}

/** @param old current conditions, whose times are kept while their status does not change */
export function namespaceConditions(remaining: Remaining, old: readonly Condition[], now: number): Condition[] {
  const { counts, finalizers, errors, undiscovered } = remaining;
  const texts = (map: Map<string, number>, words: (name: string, count: number) => string) =>
    [...map].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, count]) => words(name, count));
  const instances = texts(counts, (resource, count) => `${resource} has ${count} resource instances`);
  const held = texts(finalizers, (finalizer, count) => `${finalizer} in ${count} resource instances`);
  const undeleted = `Failed to delete all resource types, ${errors.length} remaining`;
  const unseen = `Discovery failed for some groups, ${undiscovered.length} failing`;
  const condition = (type: string, faults: readonly string[], bad: readonly string[], good: readonly string[]) => {
    const isBad = faults.length > 0;
    const [reason = '', text = ''] = isBad ? bad : good;
    const message = isBad ? `${text}: ${faults.join(', ')}` : text;
    const before = old.filter((one) => one.type === type);
    return withCondition(before, { type, status: isBad ? 'True' : 'False', reason, message }, now)[0]!;
  };
  return [
    condition(
      'NamespaceDeletionDiscoveryFailure',
      undiscovered,
      ['DiscoveryFailed', unseen],
      ['ResourcesDiscovered', 'All resources successfully discovered'],
    ),
    condition(
      'NamespaceDeletionGroupVersionParsingFailure',
      [],
      [],
      ['ParsedGroupVersions', 'All legacy kube types successfully parsed'],
    ),
    condition(
      'NamespaceDeletionContentFailure',
      errors,
      ['ContentDeletionFailed', undeleted],
      ['ContentDeleted', 'All content successfully deleted, may be waiting on finalization'],
    ),
    condition(
      'NamespaceContentRemaining',
      instances,
      ['SomeResourcesRemain', 'Some resources are remaining'],
      ['ContentRemoved', 'All content successfully removed'],
    ),
    condition(
      'NamespaceFinalizersRemaining',
      held,
      ['SomeFinalizersRemain', 'Some content in the namespace has finalizers remaining'],
      ['ContentHasNoFinalizers', 'All content-preserving finalizers finished'],
    ),
  ];
}
