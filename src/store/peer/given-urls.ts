import { canonicalUrl } from '../../base/util/addresses.js';

/**
 * Whether one of `urls` has the host and port of a URL that the operator has given to this cluster (DESIGN.md, "Who is a member"). The
 * scheme does not count, since a member that changes from http to https stays where it is.
 */
export function isGiven(urls: readonly string[], given: readonly string[]): boolean {
  const addresses = new Set(given.map(hostAndPort));
  return urls.some((url) => addresses.has(hostAndPort(url)));
}

function hostAndPort(url: string): string {
  return canonicalUrl(url).replace(/^https?:\/\/|\/$/g, '');
}
