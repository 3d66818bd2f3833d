import fc from 'fast-check';
import { play } from '../controllers/run.js';
import { scenarios } from '../controllers/scenarios/scenario.js';
import { describeFailure } from '../controllers/timeline.js';
import type { Broken, Layer, Passed } from './layer.js';

export const controllers: Layer = async (seed, { replay, failed, mayShrink }) => {
  let passed: Passed = { counts: {} };
  let smallest: Broken | undefined;
  const property = fc.asyncProperty(scenarios, async (scenario) => {
    if (smallest !== undefined && !mayShrink()) return true;
    const outcome = await play(scenario);
    passed = { counts: outcome.counts, reached: outcome.reached };
    if (outcome.violation === null) return true;
    const verdict = `the controllers break the rule "${outcome.violation.rule.says}"`;
    if (smallest !== undefined && smallest.verdict !== verdict) return true;
    const report = `${describeFailure(outcome.violation, outcome.timeline)}\nreplay:\n  ${replay}`;
    if (smallest === undefined) failed(report);
    smallest = { verdict, report };
    return false;
  });
  const details = await fc.check(property, { seed, numRuns: 1, unbiased: true });
  if (details.failed && smallest === undefined) throw details.errorInstance;
  return smallest ?? passed;
};
