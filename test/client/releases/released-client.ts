import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Client from '../../../src/client/index.js';
import { findProgram } from '../../support/programs/binaries.js';

/** Loads the client of Keel 0.6.0. The test must need that release. */
export function releasedClient(): Promise<typeof Client> {
  return import(pathToFileURL(join(findProgram('keel-0.6.0')!, '../../dist/client/index.js')).href);
}
