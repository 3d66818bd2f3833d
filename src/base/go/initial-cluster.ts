import { parseUrl } from './url.js';

/**
 * Reads the syntax of --initial-cluster, `name=url,name=url`. A name occurs once for each of its URLs.
 * @throws Error with etcd's text
 */
export function parseInitialCluster(text: string): { name: string; peerUrls: string[] }[] {
  const members = new Map<string, string[]>();
  for (const part of text.split(',')) {
    // Templates may leave a comma at the end.
    if (part.trim() === '') continue;
    const eq = part.indexOf('=');
    if (eq <= 0) throw new Error(`invalid element "${part}": want name=url`);
    const name = part.slice(0, eq).trim();
    members.set(name, [...(members.get(name) ?? []), parseUrl(part.slice(eq + 1))]);
  }
  return [...members].map(([name, peerUrls]) => ({ name, peerUrls }));
}
