export { fsyncIfAllowed } from './create.js';
export type { WalCursor } from './cursor.js';
export { WalError, type WalErrorCode } from './errors.js';
export { segmentsAmong } from './format.js';
export { endOfEarlyCopy, readLoggedMembers } from './inspect.js';
export { readMark } from './mark.js';
export { readOwner } from './open.js';
export type { WalContent, WalCut, WalOpened, WalOptions, WalPoint, WalPromise } from './types.js';
export { Wal } from './wal.js';
