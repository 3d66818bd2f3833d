import type { ApiServer } from './api-server.js';
import type { Ledger } from './ledger.js';
import type { Resource } from './resource.js';

/** The page size of client-go's pager and of kubectl. */
const PAGE_KEYS = 500;
/** Pages of very large objects have fewer keys. */
const PAGE_BYTES_MAX = 16 << 20;

/**
 * Lists a resource to which no objects are added. All pages are read at the revision of the first.
 * @param goOn is called after each page, and ends the list by returning false
 * @throws unless the list has every object once and in order, with a value that was written to it
 */
export async function list(
  server: Pick<ApiServer, 'endpoint' | 'page'>,
  resource: Resource,
  ledger: Ledger,
  goOn: () => boolean,
): Promise<void> {
  const fault = (what: string) => new Error(`the list of ${resource.name} at ${server.endpoint} ${what}`);
  const limit = Math.min(PAGE_KEYS, Math.ceil(PAGE_BYTES_MAX / resource.valueBytes.max));
  let from = resource.prefix;
  let revision = 0;
  let count = 0;
  do {
    const { header, kvs, more } = await server.page(from, resource.rangeEnd, limit, revision);
    revision ||= header!.revision;
    for (const kv of kvs) {
      if (ledger.find(kv) === undefined) throw fault(`has a value that the benchmark has not written: ${kv.key}`);
      if (kv.key !== resource.keyAt(count)) throw fault(`has ${kv.key} in place of ${resource.keyAt(count)}`);
      if (kv.modRevision > revision) throw fault(`has ${kv.key} from after the list's revision ${revision}`);
      from = `${kv.key}\0`;
      count++;
    }
    if (more && kvs.length > 0) continue;
    if (count < resource.count) throw fault(`ends before ${resource.keyAt(count)}`);
    return;
  } while (goOn());
}
