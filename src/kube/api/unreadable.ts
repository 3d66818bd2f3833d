/**
 * Stored objects that the server cannot decrypt or decode. A placeholder takes the place of such an object in the
 * cache. It has what the key tells, and no uid, so no client can create one. Lists and watches that meet a placeholder
 * fail, unless they ask for `placeholders`.
 */
import { ApiError } from './api-error.js';
import type { KubeObject } from './object.js';

const PROBLEM = 'keel/unreadable';

/** @param problem names the key, and says why it cannot be read */
export function placeholderOf({ apiVersion, kind, metadata }: KubeObject, problem: string): KubeObject {
  return { apiVersion, kind, metadata: { ...metadata, annotations: { [PROBLEM]: problem } } };
}

/** @returns the problem of a placeholder, and undefined for any other object */
export function problemOf({ metadata }: KubeObject): string | undefined {
  return metadata.uid === undefined ? metadata.annotations?.[PROBLEM] : undefined;
}

export function storageReadError(problem: string): ApiError {
  return new ApiError(500, 'StorageReadError', problem, {
    causes: [{ reason: 'UnexpectedServerResponse', message: problem }],
  });
}

/** @throws ApiError 500 if one of the objects is a placeholder */
export function mustBeReadable(objects: Iterable<{ readonly problem: string | undefined }>): void {
  for (const { problem } of objects) if (problem !== undefined) throw storageReadError(problem);
}
