/** Combines the label and field selectors of a list or watch to one filter. */

import type { KubeObject } from '../object.js';
import type { FieldReaders, FieldTerm } from './field-selector.js';
import { checkFieldSelector, exactName, fieldValues, matchesFields, parseFieldSelector } from './field-selector.js';
import type { LabelSelector } from './label-selector.js';
import { matchesLabels, parseLabelSelector } from './label-selector.js';

export * from './field-selector.js';
export * from './label-selector.js';

export interface Selection {
  readonly labels: LabelSelector;
  readonly fields: readonly FieldTerm[];
  /** Name to which the selection is restricted. */
  readonly name: string | undefined;
  /** Absent if everything (of that name) is selected. */
  readonly filter: ((object: KubeObject) => boolean) | undefined;
}

/**
 * Parses the query's labelSelector and fieldSelector. Null, undefined and '' select everything.
 * @param readers fieldSelectors of the kind
 * @throws ApiError 400
 */
export function parseSelection(
  labelSelector: string | null | undefined,
  fieldSelector: string | null | undefined,
  readers: FieldReaders | undefined,
): Selection {
  const labels = parseLabelSelector(labelSelector ?? '');
  const fields = parseFieldSelector(fieldSelector ?? '');
  checkFieldSelector(fields, readers);
  const name = exactName(fields);
  const rest = fields.filter((term) => !(term.field === 'metadata.name' && term.value === name && !term.negated));
  const all = labels.requirements.length === 0 && rest.length === 0;
  const filter = (object: KubeObject): boolean =>
    matchesLabels(labels, object.metadata.labels) &&
    (rest.length === 0 || matchesFields(rest, fieldValues(object, readers)));
  return { labels, fields, name, filter: all ? undefined : filter };
}
