/** Options of a list, watch or deletecollection from its query. */

import { badRequest } from '../../api/api-error.js';
import type { RequestInfo } from '../../api/request.js';
import type { Selection } from '../../api/selectors/selectors.js';
import { matchesFields, matchesLabels, parseSelection } from '../../api/selectors/selectors.js';
import type { Kind } from '../kinds/kind.js';
import type { ListOptions, ObjectFilter, VersionMatch, WatchOptions } from '../registry/index.js';
import { checkListQuery, checkWatchQuery } from '../registry/index.js';
import { isTrue } from './request-info.js';

export interface WatchQuery {
  readonly options: WatchOptions;
  /** Requested duration in ms; undefined leaves it to the server. */
  readonly timeoutMs: number | undefined;
}

/** @throws ApiError 400, 422 */
export function listOptions(info: RequestInfo, kind: Kind): ListOptions {
  const query = queryOf(info);
  checkListQuery(query);
  const limit = integerOf(info.query, 'limit');
  return {
    namespace: namespaceOf(info, kind),
    ...selection(info, kind),
    ...(query.resourceVersion === '' ? {} : { resourceVersion: query.resourceVersion }),
    ...(query.resourceVersionMatch === '' ? {} : { resourceVersionMatch: query.resourceVersionMatch as VersionMatch }),
    ...(limit === undefined || limit <= 0 ? {} : { limit }),
    ...(query.continue === '' ? {} : { continue: query.continue }),
  };
}

/** @throws ApiError 400, 422 */
export function watchOptions(info: RequestInfo, kind: Kind): WatchQuery {
  const query = queryOf(info);
  checkWatchQuery(query);
  const seconds = integerOf(info.query, 'timeoutSeconds');
  return {
    options: {
      namespace: namespaceOf(info, kind),
      ...selection(info, kind),
      ...(query.resourceVersion === '' ? {} : { resourceVersion: query.resourceVersion }),
      bookmarks: isTrue(info.query.get('allowWatchBookmarks')),
      ...(query.sendInitialEvents === undefined ? {} : { sendInitialEvents: query.sendInitialEvents }),
    },
    timeoutMs: seconds === undefined || seconds <= 0 ? undefined : seconds * 1000,
  };
}

interface Query {
  readonly resourceVersion: string;
  readonly resourceVersionMatch: string;
  readonly continue: string;
  readonly sendInitialEvents?: boolean;
}

function queryOf({ query }: RequestInfo): Query {
  return {
    resourceVersion: query.get('resourceVersion') ?? '',
    resourceVersionMatch: query.get('resourceVersionMatch') ?? '',
    continue: query.get('continue') ?? '',
    ...(query.has('sendInitialEvents') ? { sendInitialEvents: isTrue(query.get('sendInitialEvents')) } : {}),
  };
}

/** Cluster-scoped kinds have no namespace, whatever the path of a Namespace says. */
export function namespaceOf(info: RequestInfo, kind: Kind): string {
  return kind.namespaced ? info.namespace : '';
}

/** Selectors of the query, as at most one name and a filter for the rest. @throws ApiError 400 */
function selection({ query, name }: RequestInfo, kind: Kind): Pick<ListOptions, 'name' | 'filter' | 'placeholders'> {
  const selected = parseSelection(query.get('labelSelector'), query.get('fieldSelector'), kind.fieldSelectors);
  // The request was authorised only for the name in its path.
  if (name !== '' && selected.fields.length > 0 && selected.name !== name) {
    throw badRequest("fieldSelector metadata.name doesn't match requested name");
  }
  const only = selected.name ?? (name === '' ? undefined : name);
  return {
    ...(only === undefined ? {} : { name: only }),
    ...(selected.filter === undefined ? {} : { filter: filterOf(selected, kind) }),
    ...(isTrue(query.get('placeholders')) ? { placeholders: true } : {}),
  };
}

/** Selects by what is known of an object without parsing it. */
function filterOf({ labels, fields }: Selection, { fieldSelectors }: Kind): ObjectFilter {
  const ofKey = fields.filter(({ field }) => field === 'metadata.name' || field === 'metadata.namespace');
  return (object) => {
    // An unreadable object may have any labels and fields, apart from those in its key.
    if (object.problem !== undefined) return matchesFields(ofKey, object.fields(undefined));
    return (
      matchesLabels(labels, object.labels) &&
      (fields.length === 0 || matchesFields(fields, object.fields(fieldSelectors)))
    );
  };
}

/** @throws ApiError 400 */
export function integerOf(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null || text === '') return undefined;
  if (!/^-?\d{1,15}$/.test(text)) throw badRequest(`strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`);
  return Number(text);
}
