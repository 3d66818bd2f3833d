import { describeHelperFinding, explainHelperFinding, searchHelpers, UNEXPECTED } from '../helpers/property.js';
import type { Layer } from './layer.js';

export const helpers: Layer = async (seed, { mutants, isPlain, replay, failed, mayShrink }) => {
  const { passed, finding } = await searchHelpers({
    seed,
    mutants,
    isPlain,
    mayGoOn: () => false,
    mayShrink,
    onShrink: (found, tried) => tried === 0 && failed(`${describeHelperFinding(found)}\nreplay:\n  ${replay}`),
  });
  if (finding === null) return { counts: { faults: passed.faults, restores: passed.restores } };
  const { promise } = finding.violation;
  return {
    report: await explainHelperFinding(finding, mutants, replay),
    verdict:
      promise === UNEXPECTED
        ? "a run of the client's helpers ends with an unexpected error"
        : `a run breaks the promise ${promise} of docs/reference/client-promises.md`,
  };
};
