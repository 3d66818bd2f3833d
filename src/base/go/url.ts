/**
 * Checks a member's URL as etcd's types.NewURLs does: http or https with host:port and no path, or a unix socket. Unlike Go,
 * it refuses a user before the host and `unix:` without slashes, which no dialer here reads.
 * @returns etcd's error text, or null
 */
export function memberUrlError(url: string): string | null {
  const [, scheme, host = '', path] = /^(https?|unixs?):\/\/([^/?#]*)([^?#]*)/i.exec(url) ?? [];
  if (scheme === undefined) return `URL scheme must be http, https, unix, or unixs: ${url}`;
  if (/^unix/i.test(scheme)) return null;
  if (!/^(?:\[[\da-f:.]+(?:%[\w.-]+)?\]|[^[\]:@\s]*):\d*$/i.test(host)) return notHostAndPort(url);
  return path === '' ? null : `URL must not contain a path: ${url}`;
}

function notHostAndPort(url: string): string {
  return `URL address does not have the form "host:port": ${url}`;
}

/**
 * Reads a URL of a flag. A slash at its end is dropped, and its port must be one that can be opened.
 * @throws Error with etcd's text
 */
export function parseUrl(text: string): string {
  const given = text.trim();
  const url = given.replace(/^\w+/, (scheme) => scheme.toLowerCase()).replace(/(?<!:\/)\/$/, '');
  if (memberUrlError(url) !== null) throw new Error(memberUrlError(given) as string);
  if (url.startsWith('unix')) return url;
  if (/[?#]/.test(url)) throw new Error(`URL must not contain a path: ${given}`);
  if (!(Number(/:(\d+)$/.exec(url)?.[1]) <= 65_535)) throw new Error(notHostAndPort(given));
  return url;
}

/**
 * Reads a comma list of URLs, with blanks and empty elements as templates leave them.
 * @throws Error with etcd's text
 */
export function parseUrls(text: string): readonly string[] {
  return text
    .split(',')
    .filter((part) => part.trim() !== '')
    .map(parseUrl);
}
