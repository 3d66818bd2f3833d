// @module-tag extended

/** The exit status of `keel bench`, on which a CI relies. test/bench/figures.test.ts has the causes one by one. */
import { expect, onTestFinished, test } from 'vitest';
import { startTestMember } from '../../../src/testing/index.js';
import type { Result } from '../../../src/tools/bench/results/result.js';
import { StandIn } from '../../bench/stand-in.js';
import { KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { runProgram } from '../../support/programs/ctl.js';

async function bench(endpoint: string, flags: string) {
  const args = [
    KEEL_PROGRAM,
    'bench',
    `--endpoints=${endpoint}`,
    '--keys=3',
    '--clients=2',
    '--json',
    ...flags.split(' '),
  ];
  const { code, out } = await runProgram(process.execPath, { args }, 120_000);
  const { stores, errors }: Result = JSON.parse(`${out}`);
  return { code, errors, ...stores[0]! };
}

test('keel bench exits with 0 if --p99 is met, and with 1 if it is missed', async () => {
  const member = await startTestMember();
  onTestFinished(() => member.stop());
  // A single read cannot fall behind its rate, however slow the machine is.
  const flags = '--work=reads --rate=10 --duration=100ms';
  const [met, missed] = await Promise.all(
    ['1h', '1us'].map((p99) => bench(member.endpoints[0]!, `${flags} --p99=${p99}`)),
  );
  expect(met).toMatchObject({ code: 0, outcome: 'within the limit', figures: { acknowledged: 1 } });
  expect(missed).toMatchObject({ code: 1, outcome: 'p99 too high' });
});

test('keel bench counts no read with an empty answer as a success', async () => {
  const store = Object.assign(new StandIn(), { answerRead: () => [] });
  const { code, figures, failures } = await bench(await store.listen(), '--work=reads --duration=100ms');
  expect([code, figures.acknowledged, Object.keys(failures)]).toEqual([1, 0, ['a read returned no key']]);
});
