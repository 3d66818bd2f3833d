/** `npm run test:all` is running: tests may try more and larger inputs. */
export const TESTS_ALL = process.env.KEEL_TEST_ALL === '1';

/** The same in every run of `npm test` and of `test:extended`; a new one each time elsewhere. */
export function defaultSeed(): number {
  return process.env.KEEL_TEST_TIER ? 1 : Date.now() % 1_000_000_000;
}
