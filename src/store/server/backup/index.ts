export { runTask, type Task } from '../../../base/util/task.js';
export { type Catalog, missingFiles, type Range, rangesOf, readCatalogs, restorableText } from './catalog.js';
export { planFor, rebuild, type Target } from './export.js';
export type { Mark } from './layout.js';
export { Replica } from './replica.js';
export { verifyHistory } from './verify.js';
