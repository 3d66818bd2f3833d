import type { Owner } from './keel-file.js';
import type { ValueOptions } from './values/value-store.js';

export interface BackendOptions extends ValueOptions {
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

export function backendOptions(options: Partial<BackendOptions> = {}): BackendOptions {
  const flushBytes = options.flushBytes ?? 4 << 20;
  return {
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
