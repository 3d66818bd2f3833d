import { Names } from './name-lookup.js';

/**
 * Finds a service's URLs in DNS, under etcd's names: `_<service>-ssl[-<suffix>]._tcp.<domain>` for https, and the same without
 * `-ssl` for http.
 * @throws Error if neither has a record
 */
export async function findSrvUrls(service: string, suffix: string, domain: string): Promise<string[]> {
  const names = new Names();
  const failures: string[] = [];
  const find = async (scheme: string, ssl: string): Promise<string[]> => {
    try {
      const found = await names.services(`_${service}${ssl}${suffix && `-${suffix}`}._tcp.${domain}`);
      return found.map((address) => `${scheme}://${address}`);
    } catch (err) {
      failures.push((err as Error).message);
      return [];
    }
  };
  const urls = (await Promise.all([find('https', '-ssl'), find('http', '')])).flat();
  if (urls.length === 0) throw new Error(`dns lookup errors: ${failures.sort().join(' and ')}`);
  return urls;
}
