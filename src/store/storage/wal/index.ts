export { fsyncIfAllowed } from './create.js';
export type { WalCursor } from './cursor.js';
export { WalError, type WalErrorCode } from './errors.js';
export type { WalContent, WalCut, WalOpened, WalOptions, WalPoint, WalPromise } from './types.js';
export { Wal } from './wal.js';
