/** An ObjectReader over the resources: consistent reads of any served kind. */

import { ApiError } from '../../api/api-error.js';
import type { Kind, Kinds, ObjectReader } from '../kinds/kind.js';
import type { Resources } from './resource.js';

/** Finds a resource in the given version, or else in its preferred one. */
export function findIn(kinds: Kinds, group: string, plural: string, version: string | undefined): Kind | undefined {
  return version === undefined ? kinds.findResource(group, plural) : kinds.find(group, version, plural);
}

export function liveReader(kinds: Kinds, resources: Resources): ObjectReader {
  return {
    async get(group, plural, namespace, name, version) {
      const kind = findIn(kinds, group, plural, version);
      if (kind === undefined) return null;
      try {
        return await resources.of(kind).get(namespace, name);
      } catch (error) {
        if (error instanceof ApiError && error.code === 404) return null;
        throw error;
      }
    },
    async list(group, plural, namespace, version) {
      const kind = findIn(kinds, group, plural, version);
      return kind === undefined ? [] : [...(await resources.of(kind).list({ namespace })).items];
    },
  };
}
