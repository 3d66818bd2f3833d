// @module-tag extended
/** What keel/sim must do differently on other releases of Node. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { findProgram, REPO_ROOT } from '../../support/programs/binaries.js';
import { needs } from '../../support/vitest/tiers.js';

/** Returns what a run resolves with, or the message of the error that has failed it. */
function simulateOn(node: 'node-20' | 'node-26', body: string): unknown {
  const program = `
    import { simulate } from '${pathToFileURL(join(REPO_ROOT, 'dist/sim/index.js'))}';
    const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
    const run = simulate((sim) => sim.process('a', async ({ client }) => { ${body} }));
    console.log(JSON.stringify(await run.then(({ value }) => value, ({ cause }) => cause.message)));`;
  return JSON.parse(execFileSync(findProgram(node)!, ['--input-type=module', '-e', program], { encoding: 'utf8' }));
}

test("an error in a watch's listener fails the run on Node 20", needs('node-20'), () => {
  const body = `
    await client.watch('key').on('event', () => { throw new Error('in the listener'); }).created();
    await client.put('key', '');
    await sleep(1000);`;
  expect(simulateOn('node-20', body)).toBe('in the listener');
});

test('Temporal.Now tells the same virtual time as Date', needs('node-26'), () => {
  const body = `
    await sleep(5000);
    const zoned = [Temporal.Now.zonedDateTimeISO(), Temporal.Now.plainDateTimeISO('UTC').toZonedDateTime('UTC')];
    return [Temporal.Now.instant(), ...zoned].map(({ epochMilliseconds }) => epochMilliseconds - Date.now());`;
  expect(simulateOn('node-26', body)).toEqual([0, 0, 0]);
});

test('import() through a loader takes no virtual time on Node 20', needs('node-20'), () => {
  const loader =
    'export const load = (url, context, next) => new Promise((go) => setTimeout(go, 100)).then(() => next(url))';
  const body = `
    process.getBuiltinModule('node:module').register('data:text/javascript,${loader}');
    const before = Date.now();
    await import('data:text/javascript,');
    return Date.now() - before;`;
  expect(simulateOn('node-20', body)).toBe(0);
});
