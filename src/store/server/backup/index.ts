export { runTask, type Task } from '../../../base/util/time/task.js';
export type { Archive } from './layout/file-bytes.js';
export type { HistoryMark } from './layout/layout.js';
export { listHistories } from './layout/listing.js';
export { Catalog, type Range, rangeText, readCatalogs } from './read/catalog.js';
export { rebuild, type Target } from './read/export.js';
export { Replica } from './read/replica.js';
export { verifyHistory, verifyNewest } from './read/verify.js';
export { listWrittenHistories } from './read/written.js';
