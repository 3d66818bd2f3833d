import { rowBytes } from '../storage/backend/index.js';
import { REVISION_BYTES } from './revision.js';

/** Returns the bytes that rows take in the database, from their number and the sum of their sizes in the index. */
export function storedBytes(rows: number, sizes: number): number {
  return rows * rowBytes(REVISION_BYTES, 0) + sizes;
}
