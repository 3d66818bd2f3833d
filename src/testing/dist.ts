import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Folder of the built programs, also when this file runs from src/. */
export const DIST = join(fileURLToPath(import.meta.url), '..', '..', '..', 'dist');
