/** An ObjectReader over the resources: consistent reads of any served kind. */

import { ApiError } from '../../api/api-error.js';
import type { Kinds, ObjectReader } from '../kinds/kind.js';
import type { Resources } from './resource.js';

export function liveReader(kinds: Kinds, resources: Resources): ObjectReader {
  return {
    async get(group, plural, namespace, name) {
      const kind = kinds.findResource(group, plural);
      if (kind === undefined) return null;
      try {
        return await resources.of(kind).get(namespace, name);
      } catch (error) {
        if (error instanceof ApiError && error.code === 404) return null;
        throw error;
      }
    },
    async list(group, plural, namespace) {
      const kind = kinds.findResource(group, plural);
      return kind === undefined ? [] : [...(await resources.of(kind).list({ namespace })).items];
    },
  };
}
