export { runTask, type Task } from '../../../base/util/task.js';
export { Catalog, type Range, rangeText, readCatalogs } from './catalog.js';
export { rebuild, type Target } from './export.js';
export type { Archive } from './file-bytes.js';
export type { HistoryMark } from './layout.js';
export { Replica } from './replica.js';
export { verifyHistory } from './verify.js';
