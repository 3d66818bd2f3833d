// Preloaded into a member: kills it before its Nth call that changes a name or syncs a file. N is in KILL_AT_STEP.
const fs = require('node:fs');

let left = Number(process.env.KILL_AT_STEP);
for (const name of ['mkdirSync', 'renameSync', 'rmSync', 'symlinkSync', 'fsyncSync', 'fdatasyncSync']) {
  const call = fs[name];
  fs[name] = (...args) => {
    if (--left < 0) process.kill(process.pid, 'SIGKILL');
    return call(...args);
  };
}
require('node:module').syncBuiltinESMExports();
