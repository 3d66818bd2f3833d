/** Resource or other path that a request refers to, from its method, path and query alone. */
import { trimEnd } from '../../../base/util/text/trim-end.js';
import { ApiError, badRequest } from '../../api/api-error.js';
import type { RequestInfo } from '../../api/request.js';
import type { FieldTerm } from '../../api/selectors/field-selector.js';
import { exactName, parseFieldSelector } from '../../api/selectors/field-selector.js';

/** Verbs for which a selected name counts in authorisation (resourceNames). deletecollection is not among them. */
const NARROWED = new Set(['list', 'watch']);
/** Characters and parts that no name in a path may have. */
const NO_NAME = /[/%]|^\.\.?$/;

/** Subresources of the Namespace itself, which are not resources in it, below /namespaces/{name}/. */
const NAMESPACE_SUBRESOURCES = new Set(['status', 'finalize']);

/** @throws ApiError 400 for a path that cannot be decoded */
export function parseRequestInfo(method: string, url: string): RequestInfo {
  const mark = url.indexOf('?');
  const path = mark < 0 ? url : url.slice(0, mark);
  const query = new URLSearchParams(mark < 0 ? '' : url.slice(mark + 1));
  // Keep empty parts inside the path, since an aggregated server counts them too.
  const parts = trimEnd(path.replace(/^\/+/, ''), '/').split('/');
  const gv = groupVersionOf(parts);
  if (gv === null) return nonResource(method, path, query);
  let rest: string[];
  try {
    rest = parts.slice(gv.used);
    if (path.includes('%')) rest = rest.map(decodeURIComponent);
  } catch {
    throw badRequest(`the path ${path} is not well encoded`);
  }
  // Deprecated form of a watch, /api/v1/watch/pods, which the API still guarantees.
  const watchPath = rest[0] === 'watch' && rest.length > 1;
  if (watchPath) rest.shift();
  // Parts of the path before the resource.
  let before = gv.used + (watchPath ? 1 : 0);
  let namespace = '';
  if (rest[0] === 'namespaces' && rest.length > 1) {
    namespace = rest[1] as string;
    if (rest.length > 2 && !NAMESPACE_SUBRESOURCES.has(rest[2] as string)) {
      rest.splice(0, 2);
      before += 2;
    }
  }
  const [resource = '', name = '', subresource = ''] = rest;
  const verb = watchPath ? 'watch' : verbOf(method, name, query);
  if (watchPath) query.set('watch', 'true');
  // As in kube-apiserver, the selector of the deprecated form grants nothing. It still selects.
  const fields = watchPath ? [] : fieldsOf(query);
  const selected = NARROWED.has(verb) ? (exactName(fields) ?? '') : '';
  return {
    verb,
    isResource: true,
    group: gv.group,
    version: gv.version,
    resource,
    subresource,
    namespace,
    name: name !== '' || NO_NAME.test(selected) ? name : selected,
    fields,
    path,
    query,
    rest: subresource === '' ? '' : behind(path, before + 3),
  };
}

/** Group and version at the start of a path, and the number of parts they take. Null for other paths. */
function groupVersionOf(parts: readonly string[]): { group: string; version: string; used: number } | null {
  if (parts[0] === 'api' && parts.length > 2) return { group: '', version: parts[1] as string, used: 2 };
  if (parts[0] === 'apis' && parts.length > 3) {
    return { group: parts[1] as string, version: parts[2] as string, used: 3 };
  }
  return null;
}

function nonResource(method: string, path: string, query: URLSearchParams): RequestInfo {
  return {
    verb: method.toLowerCase(),
    isResource: false,
    group: '',
    version: '',
    resource: '',
    subresource: '',
    namespace: '',
    name: '',
    path,
    query,
    rest: '',
  };
}

function verbOf(method: string, name: string, query: URLSearchParams): string {
  switch (method) {
    case 'POST':
      return 'create';
    case 'PUT':
      return 'update';
    case 'PATCH':
      return 'patch';
    case 'DELETE':
      return name === '' ? 'deletecollection' : 'delete';
    case 'GET':
    case 'HEAD':
      if (isTrue(query.get('watch')) && name === '') return 'watch';
      return name === '' ? 'list' : 'get';
    default:
      return method.toLowerCase();
  }
}

/** Boolean query parameter as Kubernetes reads it: true unless absent, `0` or `false`. */
export function isTrue(value: string | null): boolean {
  return value !== null && value !== '0' && value.toLowerCase() !== 'false';
}

/**
 * Selected fields, by the parser that the handler uses. An invalid selector selects nothing here; the handler reports
 * it.
 */
function fieldsOf(query: URLSearchParams): readonly FieldTerm[] {
  try {
    return parseFieldSelector(query.get('fieldSelector') ?? '');
  } catch (err) {
    if (err instanceof ApiError) return [];
    throw err;
  }
}

/** Rest of a path after some parts, as sent: encoding, leading and trailing slash are kept. */
function behind(path: string, parts: number): string {
  let at = 0;
  for (let i = 0; i < parts; i++) {
    while (path[at] === '/') at++;
    while (at < path.length && path[at] !== '/') at++;
  }
  return path.slice(at);
}
