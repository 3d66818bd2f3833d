import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { runInThisContext } from 'node:vm';
import * as timers from '../base/util/time/real-timers.js';
import type { Grpc } from '../client/transport/grpc-channel.js';

/**
 * Loads a second copy of the installed grpc-js, with real timers in the scope of its files. The usual copy calls the global
 * timers, so under fake timers it neither reports a lost connection nor dials again.
 */
export function loadRealTimeGrpc(): Grpc {
  const scope = {
    ...timers,
    Date: timers.RealDate,
    // Jest gives tests a copy of `process`, and fakes its nextTick.
    process: runInThisContext('process'),
  };
  const modules = new Map<string, { exports: unknown }>();

  function load(filename: string): unknown {
    const known = modules.get(filename);
    if (known !== undefined) return known.exports;
    const module = { exports: {} };
    modules.set(filename, module);
    const usual = createRequire(filename);
    const require = (id: string): unknown =>
      id.startsWith('.') && !id.endsWith('.json') ? load(usual.resolve(id)) : usual(id);
    const given = { ...scope, module, exports: module.exports, require, __dirname: dirname(filename) };
    // `Function` compiles in this realm, which in Jest is not Node's. The inner function lets the file declare a given name.
    const code = `(function () {${readFileSync(filename, 'utf8')}\n})();\n//# sourceURL=${filename}`;
    new Function(...Object.keys(given), code)(...Object.values(given));
    return module.exports;
  }

  return load(createRequire(import.meta.url).resolve('@grpc/grpc-js')) as Grpc;
}
