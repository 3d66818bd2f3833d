import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { runInThisContext } from 'node:vm';
import type { Grpc } from '../client/grpc-channel.js';
import * as timers from '../util/real-timers.js';
import { DIST } from './dist.js';

/**
 * Loads the packed grpc-js of the programs with real timers in its scope. The installed one calls the global timers,
 * so under fake timers it neither reports a lost connection nor dials again.
 */
export function loadRealTimeGrpc(): Grpc {
  const filename = join(DIST, 'cli', 'packed', 'grpc-js.cjs');
  const module = { exports: {} };
  const scope = {
    ...timers,
    Date: timers.RealDate,
    // Jest gives tests a copy of `process`, and fakes its nextTick.
    process: runInThisContext('process'),
  };
  const commonJs = {
    module,
    exports: module.exports,
    require: createRequire(filename),
    __dirname: dirname(filename),
  };
  const given = { ...scope, ...commonJs };
  // `Function` compiles in this realm, which in Jest is not Node's. The block lets the code declare a given name itself.
  const code = `{${readFileSync(filename, 'utf8')}\n}\n//# sourceURL=${filename}`;
  new Function(...Object.keys(given), code)(...Object.values(given));
  return module.exports as Grpc;
}
