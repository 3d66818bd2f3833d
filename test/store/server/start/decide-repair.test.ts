import { describe, expect, test } from 'vitest';
import type { DamagedPart } from '../../../../src/store/server/data-dir/damage.js';
import type { Files } from '../../../../src/store/server/data-dir/inspect.js';
import type { Action, Facts, Flags } from '../../../../src/store/server/start/facts.js';
import { decideOn, OWN_FILES, STORE } from './fixed-facts.js';
import { clusterOf, idOf, OWN } from './members.js';

interface Case {
  readonly files?: Partial<Files>;
  /** What the store says about peers. Default: the store could not be opened. */
  readonly hasPeers?: boolean | null;
  readonly damage?: Partial<NonNullable<Facts['damage']>>;
  readonly flags?: Partial<Flags>;
  readonly repaired?: DamagedPart[];
}

const WHERE = { file: 'file', offset: 7, reason: 'reason' };
const NO_REMAINS = { isLogComplete: false, isLogUnwritten: false, logHasPeers: null, hadPeers: false, endOfCopy: null };

/** Decides on a damaged log, unless the case names the store. @returns the action, and its parts or its reason */
function repair({ files, hasPeers, damage: more, flags, repaired = [] }: Case): string {
  const damage = { part: 'log' as const, ...WHERE, ...NO_REMAINS, ...more };
  const store = hasPeers === undefined ? null : { ...STORE, hasPeers };
  const action = decideOn({ ...OWN_FILES, ...files }, { store, damage, repaired }, flags) as Action;
  if ('damage' in action) expect(action.damage).toMatchObject({ part: damage.part, ...WHERE });
  if (action.kind === 'set-aside') return `set-aside ${action.parts.join(' ')}`;
  return action.kind === 'give-up' ? `give-up: ${action.why}` : action.kind;
}

const LISTED_ALONE = { initialCluster: clusterOf('a') };
const FORCES = { forceNewCluster: true };
const ONE_VOTER = /^give-up: a cluster of one voter has no peers to repair it from: save what its store holds .* keep/;
const votedFor = (name: string, term: number) => ({ promise: { metadata: OWN, term, vote: idOf(name) } });
const NOTED = { noted: { part: 'log' as const, ...WHERE } };

test('with --on-disk-damage=stop nothing is repaired', () => {
  expect(repair({ hasPeers: true, flags: { onDiskDamage: 'stop' } })).toMatch(
    /^give-up: it was left as it is \(--on-disk-damage=stop\); start the member without that flag/,
  );
});

describe('a damaged log', () => {
  test.each<[string, Case]>([
    ['the store lists other voters', { hasPeers: true, damage: { logHasPeers: false } }],
    ['the log lists other voters', { hasPeers: null, damage: { logHasPeers: true } }],
    ['an earlier repair has set a log aside', { damage: { hadPeers: true } }],
    ['the member has last voted for another', { hasPeers: false, files: votedFor('b', 2) }],
    ['nothing but --initial-cluster names peers', { flags: {} }],
  ])('is set aside if %s', (_, facts) => {
    expect(repair({ flags: LISTED_ALONE, ...facts })).toBe('set-aside log');
  });

  test.each<[string, Case]>([
    ['the store lists no other voter, whatever the log has added', { hasPeers: false, damage: { logHasPeers: true } }],
    ['the log lists no other voter', { damage: { logHasPeers: false, hadPeers: true } }],
    ["a restore has given a single voter's first term away", { hasPeers: false, files: votedFor('b', 1) }],
    ['the member forces a new cluster', { hasPeers: true, flags: FORCES }],
    ['the member forces a new cluster and knows of no peers', { flags: { ...FORCES, ...LISTED_ALONE } }],
    ['it is complete, but the member is alone', { hasPeers: false, damage: { isLogComplete: true } }],
  ])('is left in place if %s', (_, facts) => {
    expect(repair(facts)).toMatch(ONE_VOTER);
  });

  test('is left in place if no peers are known, and the member asks for them', () => {
    expect(repair({ flags: LISTED_ALONE })).toMatch(
      /^give-up: --initial-cluster names no peers to repair it from; if it has some, name them there; else save what/,
    );
  });

  test('is set aside although --force-new-cluster was left on', () => {
    expect(repair({ hasPeers: true, flags: FORCES, files: { forcedAs: 'a' } })).toBe('set-aside log');
  });

  test.each([true, false])('is left in place if the vote cannot be read (there is a log: %s)', (hasLog) => {
    expect(repair({ hasPeers: true, files: { promise: null, hasLog } })).toMatch(
      /^give-up: and wal\.synced cannot be read.*keelctl member remove/,
    );
  });

  test('is set aside only once in a start', () => {
    expect(repair({ hasPeers: true, repaired: ['log'] })).toMatch(/^give-up: .*damaged too: is the disk failing\?/);
    expect(repair({ hasPeers: true, repaired: ['store'] })).toBe('set-aside log');
  });
});

describe('a log that is gone', () => {
  const gone = { hasLog: false, logOwner: null };

  test('is replaced if there are peers, also after this start has set it aside', () => {
    expect(repair({ hasPeers: true, files: gone, repaired: ['log'] })).toBe('replace-log');
  });

  test('is not replaced on a single voter', () => {
    expect(repair({ hasPeers: false, files: gone })).toMatch(ONE_VOTER);
  });

  test('is replaced only after a note of its damage, or a damaged store, has been set aside', () => {
    expect(repair({ hasPeers: true, files: { ...gone, ...NOTED } })).toBe('set-aside log');
    expect(repair({ files: gone, damage: { part: 'store' } })).toBe('set-aside store log');
  });
});

describe('a log that ends before its mark', () => {
  const copy = { endOfCopy: 12 };
  const OWN_LOG = { logOrigin: 'own' } as const;

  test.each<[string, Case, RegExp]>([
    ['a single voter', { hasPeers: false }, /^accept-copy$/],
    [
      'a single voter in its own folder',
      { hasPeers: false, files: OWN_LOG },
      /^give-up.*, start once with --force-new/,
    ],
    ['a single voter that accepts the loss', { hasPeers: false, files: OWN_LOG, flags: FORCES }, /^accept-copy$/],
    [
      'a single voter whose flag was left on',
      { hasPeers: false, files: { ...OWN_LOG, forcedAs: 'a' }, flags: FORCES },
      /^give-up.*delete \/d\/member\/forced and start once/,
    ],
    ['a member that forces a new cluster', { hasPeers: true, flags: FORCES }, /^accept-copy$/],
    ['a member with peers', { hasPeers: true }, /^set-aside log$/],
    ['a member that may have peers', { flags: LISTED_ALONE }, /^give-up/],
    [
      'a single voter whose log has added others',
      { hasPeers: false, damage: { ...copy, logHasPeers: true } },
      ONE_VOTER,
    ],
    ['a single voter whose log names no owner', { hasPeers: false, files: { logOwner: null } }, ONE_VOTER],
    ['a single voter that has noted damage', { hasPeers: false, files: NOTED }, ONE_VOTER],
  ])('counts as a copy only if no peer relies on its end: %s', (_, facts, expected) => {
    expect(repair({ damage: copy, ...facts })).toMatch(expected);
  });
});

describe('a damaged store', () => {
  test('is set aside alone if the log can rebuild it, even on a single voter', () => {
    expect(repair({ damage: { part: 'store', isLogComplete: true, logHasPeers: false } })).toBe('set-aside store');
  });

  test('is set aside with an incomplete log if there are peers', () => {
    expect(repair({ damage: { part: 'store', logHasPeers: true } })).toBe('set-aside store log');
  });

  test('of a single voter with an incomplete log is left for the operator to save', () => {
    expect(repair({ damage: { part: 'store', logHasPeers: false } })).toMatch(
      /^give-up: a cluster of one voter .* --skip-damaged\) .* or restore its last backup/,
    );
  });
});
