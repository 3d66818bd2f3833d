// @module-tag extended
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const ENV = new URL('../../../dist/base/env/', import.meta.url);

const programWith = (logger: string) => `(async () => {
  const { RealEnv } = await import('${ENV}real-env.js');
  const { JsonLogger } = await import('${ENV}logs/json-logger.js');
  new RealEnv({ log: ${logger}, lossyDisk: false }).fatal(new Error('no space left'));
})()`;

const inWorker = (program: string) =>
  `new worker_threads.Worker(${JSON.stringify(program)}, { eval: true }).on('exit', process.exit)`;

test.each([
  ['is the default', programWith('undefined')],
  ['drops its lines', programWith('{ error() {} }')],
  ['throws', programWith('{ error() { throw new Error() } }')],
  ['writes elsewhere', programWith("new JsonLogger({ outputs: ['stdout'] })")],
  ['leaves errors out', programWith("new JsonLogger({ level: 'fatal' })")],
  ['drops its lines in a worker thread', inWorker(programWith('{ error() {} }'))],
])('a member that ends its program says why on stderr, once, if its logger %s', (_, program) => {
  const { status, stderr } = spawnSync(process.execPath, ['-e', program], { encoding: 'utf8' });
  expect([status, stderr.match(/"error":"no space left"/g)?.length], stderr).toEqual([1, 1]);
});
