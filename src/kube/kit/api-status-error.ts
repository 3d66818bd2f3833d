import type { Status, StatusDetails } from '../api/api-error.js';

/** A request that the API server has rejected. Programs test its `reason`: `NotFound`, `Conflict`, `AlreadyExists` ... */
export class ApiStatusError extends Error {
  override readonly name = 'ApiStatusError';
  /** HTTP status code. */
  readonly code: number;
  readonly reason: string;
  readonly details: StatusDetails | undefined;

  constructor(code: number, reason: string, message: string, details?: StatusDetails) {
    super(message);
    this.code = code;
    this.reason = reason;
    this.details = details;
  }

  static from(code: number, status: Partial<Status>): ApiStatusError {
    return new ApiStatusError(
      status.code ?? code,
      status.reason ?? 'Unknown',
      status.message ?? `HTTP ${code}`,
      status.details,
    );
  }
}

function reasonOf(err: unknown): string {
  return err instanceof ApiStatusError ? err.reason : '';
}
export const isNotFound = (err: unknown): boolean => reasonOf(err) === 'NotFound';
export const isConflict = (err: unknown): boolean => reasonOf(err) === 'Conflict';
export const isAlreadyExists = (err: unknown): boolean => reasonOf(err) === 'AlreadyExists';
/** Whether the requested resourceVersion or continue token has expired (410): list again. */
export const isExpired = (err: unknown): boolean => err instanceof ApiStatusError && err.code === 410;
/** Whether a create failed because its namespace is being deleted: a retry is useless. */
export const isNamespaceTerminating = (err: unknown): boolean =>
  err instanceof ApiStatusError && (err.details?.causes ?? []).some((c) => c.reason === 'NamespaceTerminating');

/** Resolves to null if the object is not found. */
export async function orNull<T>(call: Promise<T>): Promise<T | null> {
  try {
    return await call;
  } catch (err) {
    if (isNotFound(err)) return null;
    throw err;
  }
}
