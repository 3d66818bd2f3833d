/** Draws the history of a cluster, what each member has stored of it, an edit of the file, and a cluster that runs beside it. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { MemberData, StartFacts, StoredVersion } from '../../src/cluster/start-facts.js';
import { planStart } from '../../src/cluster/start-plan.js';

const NAMES = ['a', 'b', 'c', 'd', 'e'];
const url = (port: number): string => `http://127.0.0.1:${port}`;
const oldPort = (name: string): number => 1000 + NAMES.indexOf(name);
const newPort = (name: string): number => 2000 + NAMES.indexOf(name);
const rarely = fc.nat(7).map((n) => n === 0);
const oneName = fc.constantFrom(...NAMES);

const states = fc.record({
  founders: fc.subarray(NAMES, { minLength: 1 }),
  /** Each change adds the named member, or removes it if it is listed. */
  changes: fc.array(oneName, { maxLength: 3 }),
  uncommitted: fc.option(oneName, { freq: 2 }).chain((name) => fc.constantFrom(name, null)),
  /** The file gains or loses this member, although the cluster has not. */
  edited: fc.option(oneName, { freq: 2 }).chain((name) => fc.constantFrom(name, null)),
  moved: fc.oneof(fc.constant(NAMES), fc.constant<string[]>([]), fc.subarray(NAMES)),
  disks: fc.array(fc.record({ missed: fc.nat(2), isEmptied: rarely, isUnreadable: rarely }), {
    minLength: NAMES.length,
    maxLength: NAMES.length,
  }),
  /** The members of another cluster that run at the old ports. That cluster has the same list. */
  running: fc.oneof(fc.constant<string[]>([]), fc.subarray(NAMES)),
  otherId: fc.constantFrom('own', 'other'),
});
type State = typeof states extends fc.Arbitrary<infer T> ? T : never;

function toggled(names: string[], name: string | null): string[] {
  if (name === null || `${names}` === name) return names;
  return names.includes(name) ? names.filter((one) => one !== name) : [...names, name].sort();
}

function versionOf(names: string[], index: number): StoredVersion {
  const members = names.map((name) => ({ id: name, name, peerURLs: [url(oldPort(name))], clientURLs: [url(1)] }));
  return { index, term: 2, members };
}

function worldOf(state: State) {
  const history = [state.founders];
  for (const name of state.changes) history.push(toggled(history.at(-1)!, name));
  const members = history.at(-1)!;
  const inFile = toggled(members, state.edited);
  const pending = toggled(members, state.uncommitted);
  const portOf = (name: string): number => (state.moved.includes(name) ? newPort : oldPort)(name);
  const data = new Map<string, MemberData | null>();
  for (const name of inFile.filter((one) => members.includes(one))) {
    const { missed, isEmptied, isUnreadable } = state.disks[NAMES.indexOf(name)]!;
    if (isEmptied) continue;
    // The first readable directory has the whole history, and the others may have missed its end.
    const isFirst = ![...data.values()].some(Boolean);
    const index = Math.max(0, history.length - 1 - (isFirst ? 0 : missed));
    const uncommitted = isFirst && pending !== members ? [versionOf(pending, history.length)] : [];
    data.set(
      name,
      isUnreadable ? null : { clusterId: 'own', committed: versionOf(history[index]!, index), uncommitted },
    );
  }
  const running = state.running.filter((name) => members.includes(name) && inFile.includes(name));
  const response = { clusterId: state.otherId, members: versionOf(members, 0).members };
  const facts: StartFacts = {
    config: {
      file: 'c.json',
      dataDir: '/nowhere',
      members: inFile.map((name) => {
        const [clientUrls, peerUrls] = [[url(portOf(name) + 500)], [url(portOf(name))]];
        return { name, dataDir: `/nowhere/${name}`, clientUrls, peerUrls, flags: {} };
      }),
    },
    data,
    taken: running
      .filter((name) => !state.moved.includes(name))
      .map((by) => ({ address: `127.0.0.1:${oldPort(by)}`, by })),
    listeners: new Map(running.map((name) => [url(oldPort(name)), response])),
  };
  const readable = [...data.values()].filter(Boolean).length;
  const kept = inFile.filter((name) => members.includes(name) && !state.moved.includes(name));
  const isExact = inFile === members && data.size === members.length;
  return { facts, members, inFile, kept, running, readable, isExact, isInDoubt: pending !== members };
}

test('a start never joins another cluster, never moves a file that differs from its cluster, and otherwise goes ahead', () => {
  const seen = { start: 0, move: 0, reject: 0 };
  fc.assert(
    fc.property(states, (state) => {
      const { facts, members, inFile, kept, running, readable, isExact, isInDoubt } = worldOf(state);
      const plan = planStart(facts);
      seen[plan.kind]++;
      const isFound = facts.taken.length > 0 || (running.length > 0 && readable > 0);
      if (isFound && kept.length > 0) {
        // The error names every port that must change, so one edit is enough.
        for (const name of kept)
          expect(plan).toMatchObject({ reason: expect.stringContaining(`:${oldPort(name)} (${name})`) });
        const advised = planStart(worldOf({ ...state, moved: [...state.moved, ...kept] }).facts);
        expect(JSON.stringify(advised)).not.toMatch(/in use|apart/);
        return;
      }
      const hasNewPorts = inFile.some((name) => state.moved.includes(name));
      const mayMove = isExact && hasNewPorts && !isInDoubt && 2 * readable >= members.length;
      expect(plan.kind === 'move').toBe(mayMove);
      if (!hasNewPorts || members.length === 1 || 2 * kept.length > members.length)
        expect(plan.kind).not.toBe('reject');
      const isStranded = members.length > 1 && kept.length === 0 && readable > 0 && readable === facts.data.size;
      if (isStranded && !mayMove && !isInDoubt) expect(plan.kind).toBe('reject');
      if (plan.kind === 'reject')
        expect(planStart(worldOf({ ...state, moved: [], running: [] }).facts).kind).toBe('start');
      if (plan.kind === 'start' && isExact && !hasNewPorts && readable > 0)
        expect(plan.comparison?.mismatches).toEqual([]);
    }),
    { numRuns: 10_000 },
  );
  for (const count of Object.values(seen)) expect(count).toBeGreaterThan(300);
});
