import type { IoCallback } from '../../../base/util/interfaces/env.js';
import type { BackendError } from './errors.js';
import type { Owner } from './keel-file.js';
import type { ValueOptions } from './values/value-store.js';

/** The rules of durability. They have no defaults, so that a member cannot run without them. */
export interface BackendRules {
  /** Calls `proceed` once the WAL has all applied entries. The flush writes nothing before that call. */
  readonly beforeFlush: (proceed: IoCallback) => void;
  /** Called when a flush fails or any read finds damage. The member must stop; nothing is retried. */
  readonly onError: (err: BackendError) => void;
}

/** The rules for a store that no member serves. It has no WAL to wait for, and its errors reach the callers of its reads and flushes. */
export const OFFLINE_RULES: BackendRules = { beforeFlush: (proceed) => proceed(null), onError: () => {} };

export interface BackendOptions extends ValueOptions, BackendRules {
  /** A flush starts this many milliseconds after the first unflushed write. Default 100. */
  readonly flushMs: number;
  /** A flush starts before `flushMs` once this many unflushed bytes are in memory. Default 4 MiB. */
  readonly flushBytes: number;
  /** `full` is true once this many bytes are in memory. The default is 32 MiB, and the minimum is 2 * flushBytes. */
  readonly overlayBytesMax: number;
  /** Rows added to a batch in one turn of the event loop. Default 1000, about one millisecond. */
  readonly sliceRows: number;
  /**
   * Once this many number rows have accumulated, the store writes its log to a table, so that they can be removed. Default 4096.
   */
  readonly numbersMax: number;
  /** Expected owner of the folder, if known. */
  readonly owner: Owner | undefined;
  /** Verifies each size passed to `put` and `del` against the stored row. For tests and the simulator. */
  readonly paranoid: boolean;
}

export function backendOptions(options: Partial<BackendOptions> & BackendRules): BackendOptions {
  const flushBytes = options.flushBytes ?? 4 << 20;
  return {
    beforeFlush: options.beforeFlush,
    onError: options.onError,
    flushMs: options.flushMs ?? 100,
    flushBytes,
    overlayBytesMax: Math.max(options.overlayBytesMax ?? 32 << 20, 2 * flushBytes),
    sliceRows: options.sliceRows ?? 1000,
    numbersMax: options.numbersMax ?? 4096,
    largeRowBytes: options.largeRowBytes ?? 2 << 10,
    valueFileBytes: options.valueFileBytes ?? 64 << 20,
    owner: options.owner,
    paranoid: options.paranoid ?? false,
  };
}
