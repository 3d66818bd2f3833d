/** The values of `bench/values.ts`. */
export const KEYS = 200_000;

/** Yields feature flags of about 100 bytes. */
export function* flags(prefix: string, count = KEYS): Generator<[string, object]> {
  for (let n = 0; n < count; n++) {
    const flag = {
      id: n,
      name: `flag-${n}`,
      enabled: n % 2 === 0,
      percent: n % 100,
      owner: 'platform',
      tags: ['web', 'beta'],
    };
    yield [`${prefix}tenant-${n % 1000}/flag-${n}`, flag];
  }
}
