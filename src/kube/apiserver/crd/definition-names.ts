/** Decides which names a definition gets. Names are unique within a group. */

import type { CustomResourceDefinitionNames } from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import type { Kind } from '../kinds/kind.js';
import type { Definition, NewCondition } from './definition.js';

/** Names in use. Names of resources and names of kinds cannot conflict with each other. */
interface TakenNames {
  readonly resources: ReadonlySet<string>;
  readonly kinds: ReadonlySet<string>;
}

/** @param kinds served kinds that do not come from definitions @param definitions all of them */
export function namesTakenByOthers(
  definition: Definition,
  kinds: Iterable<Kind>,
  definitions: Iterable<Definition>,
): TakenNames {
  const { group } = definition.spec;
  const taken = [
    ...[...kinds].filter((kind) => kind.group === group),
    ...[...definitions]
      .filter((other) => other.spec.group === group && other.metadata.name !== definition.metadata.name)
      .map((other) => other.status.acceptedNames),
  ];
  return {
    resources: new Set(
      taken.flatMap(({ plural, singular = '', shortNames = [] }) => [plural, singular, ...shortNames]),
    ),
    kinds: new Set(taken.flatMap(({ kind, listKind = `${kind}List` }) => [kind, listKind])),
  };
}

/** First conflict, as a condition reports it; undefined if all names are free. */
function conflictOf(
  names: CustomResourceDefinitionNames,
  taken: TakenNames,
): Pick<NewCondition, 'reason' | 'message'> | undefined {
  const { plural, singular = '', shortNames = [], kind, listKind = '' } = names;
  const wanted: readonly [reason: string, names: readonly string[], taken: ReadonlySet<string>][] = [
    ['PluralConflict', [plural], taken.resources],
    ['SingularConflict', [singular], taken.resources],
    ['ShortNamesConflict', shortNames, taken.resources],
    ['KindConflict', [kind], taken.kinds],
    ['ListKindConflict', [listKind], taken.kinds],
  ];
  for (const [reason, some, others] of wanted) {
    const name = some.find((one) => one !== '' && others.has(one));
    if (name !== undefined) return { reason, message: `${JSON.stringify(name)} is already in use` };
  }
  return undefined;
}

export interface NamesDecision {
  readonly acceptedNames: CustomResourceDefinitionNames;
  readonly conditions: readonly NewCondition[];
}

/** Accepted names and conditions for the definition's status. An established definition stays established. */
export function decideNames(definition: Definition, taken: TakenNames): NamesDecision {
  const { names } = definition.spec;
  const conflict = conflictOf(names, taken);
  const condition = (type: string, status: string, reason: string, message: string) => ({
    type,
    status,
    reason,
    message,
  });
  if (conflict === undefined) {
    return {
      acceptedNames: names,
      conditions: [
        condition('NamesAccepted', 'True', 'NoConflicts', 'no conflicts found'),
        condition('Established', 'True', 'InitialNamesAccepted', 'the initial names have been accepted'),
      ],
    };
  }
  const refused = { type: 'NamesAccepted', status: 'False', ...conflict };
  const waiting = condition('Established', 'False', 'NotAccepted', 'not all names are accepted');
  return {
    acceptedNames: definition.status.acceptedNames,
    conditions: hasCondition(definition, 'Established') ? [refused] : [refused, waiting],
  };
}
