/** The reader of admission. A client may use an object as soon as it has created it, before the cache has heard of it. */

import type { ObjectReader } from '../kinds/kind.js';

/** Reads from the cache, and asks the store for a named object that the cache lacks. Lists come from the cache alone. */
export function readThrough(cached: ObjectReader, live: ObjectReader): ObjectReader {
  return {
    get: async (...which) => (await cached.get(...which)) ?? live.get(...which),
    list: (...which) => cached.list(...which),
  };
}
