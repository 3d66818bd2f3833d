/** Tricks that can be turned off. src/base/README.md explains each. */
export const TRICKS = [
  'heap-growth',
  'small-young',
  'buffer-gc',
  'level-maps',
  'level-check',
  'level-fd',
  'own-dns',
  'pod-net',
  'wasm-crc',
] as const;

export type Trick = (typeof TRICKS)[number];

/** @param setting names between commas, or `all`. An unknown name causes a warning: it may be of another version. */
export function parseTricksOff(setting = ''): ReadonlySet<Trick> {
  const names = setting.split(/[\s,]+/).filter((name) => name !== '');
  for (const name of names) {
    if (name === 'all' || TRICKS.some((trick) => trick === name)) continue;
    process.emitWarning(`KEEL_TRICKS_OFF: unknown trick "${name}"; use all, or some of ${TRICKS.join(', ')}`);
  }
  return new Set(TRICKS.filter((trick) => names.includes(trick) || names.includes('all')));
}

const off = parseTricksOff(process.env.KEEL_TRICKS_OFF);

/** Whether KEEL_TRICKS_OFF left this trick on when the process started. */
export function usesTrick(trick: Trick): boolean {
  return !off.has(trick);
}
