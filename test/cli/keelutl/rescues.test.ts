// @module-tag extended
/** The short form of the suite `rescues`. */
import { expect, test } from 'vitest';
import { runRescues } from '../../suites/rescues/run.js';

test('the verdict of a rescue agrees with what it has saved, whichever file is missing, cut or changed', async () => {
  const { failures, outcomes } = await runRescues(0, 250);
  expect(failures).toEqual([]);
  expect([...outcomes.keys()]).toEqual(
    expect.arrayContaining([
      'the snapshot is complete, and the command says nothing was lost',
      'the snapshot is incomplete, and the command says what is lost',
      'the snapshot is incomplete, and the command says it cannot tell',
    ]),
  );
}, 600_000);
