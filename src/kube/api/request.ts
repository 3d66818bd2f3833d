/** Description of a request for all code above HTTP. */
import type { FieldTerm } from './selectors/field-selector.js';

/** Authenticated user. */
export interface UserInfo {
  readonly username: string;
  readonly uid: string;
  readonly groups: readonly string[];
  readonly extra: Readonly<Record<string, readonly string[]>>;
}

/** Request as authorisation sees it. */
export interface Attributes {
  readonly user: UserInfo;
  /** `get`, `list`, `impersonate` ...; for other paths the HTTP method in lower case. */
  readonly verb: string;
  readonly isResource: boolean;
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  /** Empty if there is none. */
  readonly subresource: string;
  /** Empty for cluster scope, or for all namespaces. */
  readonly namespace: string;
  /** Empty for a collection. */
  readonly name: string;
  /** Field selector of a list or watch. Default none. */
  readonly fields?: readonly FieldTerm[];
  /** Path of the request without the query. */
  readonly path: string;
}

/** Attributes that ask whether a user may do something with a resource, beside the request itself. */
export function permission(user: UserInfo, verb: string, what: Partial<Attributes>): Attributes {
  const none = { group: '', version: '*', resource: '', subresource: '', namespace: '', name: '', path: '' };
  return { user, verb, isResource: true, ...none, ...what };
}

/** Data parsed from method, path and query alone. */
export interface RequestInfo extends Omit<Attributes, 'user'> {
  readonly query: URLSearchParams;
  /** Path after `/proxy/`, or empty. */
  readonly rest: string;
}
