/** The model behind the store's page, in Node, against a real member that it reaches over three links. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Op, Txn } from '../../src/client/index.js';
import type { TestClientLink, TestMember } from '../../src/testing/index.js';
import { startTestMember } from '../../src/testing/index.js';
import { currentMember, startWithMembers } from '../../src/ui/api/call.js';
import type { Selection, Shown } from '../../src/ui/state/key-model.js';
import { KeyModel } from '../../src/ui/state/key-model.js';
import { checkAsync } from '../support/vitest/fc.js';

let member: TestMember;
let links: TestClientLink[];
/** Each of these lets one request or response of the model pass. Null: nothing is held back. */
let held: (() => void)[] | null = null;

beforeAll(async () => {
  member = await startTestMember();
  links = await Promise.all([1, 2, 3].map(() => member.clientLink()));
  const { fetch } = globalThis;
  const turn = () => new Promise<void>((pass) => (held === null ? pass() : held.push(pass)));
  vi.stubGlobal('fetch', async (...args: Parameters<typeof fetch>) => {
    await turn();
    const response = await fetch(...args);
    await turn();
    return response;
  });
});
afterAll(async () => {
  vi.unstubAllGlobals();
  await member?.stop();
});

const key = fc
  .array(fc.constantFrom('a', 'b', 'c'), { minLength: 1, maxLength: 3, size: 'max' })
  .map((parts) => parts.join('/'));
const prefix = fc.constantFrom('a/', 'b/', 'c/', 'a/a/', 'a/b/', 'b/a/');
const kind = <T extends string>(name: T) => fc.constant<T>(name);
const step = fc.oneof(
  { weight: 8, arbitrary: fc.record({ do: kind('pass'), calls: fc.integer({ min: 1, max: 6 }) }) },
  { weight: 4, arbitrary: fc.record({ do: kind('put'), key }) },
  { weight: 3, arbitrary: fc.record({ do: kind('delete'), key }) },
  { weight: 2, arbitrary: fc.record({ do: kind('delete prefix'), key: prefix }) },
  { weight: 2, arbitrary: fc.record({ do: kind('toggle'), key: prefix }) },
  { weight: 2, arbitrary: fc.record({ do: kind('look') }) },
  fc.record({ do: kind('open key'), key }),
  fc.record({ do: fc.constantFrom('compact', 'lose member', 'hide or show') }),
  fc.record({ do: fc.constantFrom('compact', 'wait until live') }),
);
const range = fc.constantFrom<Selection>(
  { kind: 'below', bytes: '' },
  { kind: 'below', bytes: '' },
  { kind: 'below', bytes: 'a/' },
  { kind: 'below', bytes: 'a' },
  { kind: 'key', bytes: 'a/a' },
);

type Keys = ReadonlyMap<string, { readonly value: string; readonly modRevision: number }>;
/** The keys at each revision, as the store itself has listed them. */
const history = new Map<number, Keys>();

async function record(): Promise<number> {
  const { header, kvs } = await member.client.get('', { prefix: true });
  const keys = kvs.map(({ key, value, modRevision }) => [String(key), { value: String(value), modRevision }] as const);
  history.set(header.revision, new Map(keys));
  return header.revision;
}

/** The rows that a fully loaded tree has, as `kind place count`. */
function treeOf(keys: readonly string[], base: number, isOpen: (prefix: string) => boolean): string[] {
  const places = new Set(keys.map((key) => key.slice(0, key.indexOf('/', base) + 1 || undefined)));
  return [...places].flatMap((place) => {
    if (!place.endsWith('/')) return [`key ${place} null`];
    const below = keys.filter((key) => key.startsWith(place));
    return [`prefix ${place} ${below.length}`, ...(isOpen(place) ? treeOf(below, place.length, isOpen) : [])];
  });
}

/** Compares all that is loaded with the store at the revision that the model names. */
function expectTrue({ kind, bytes }: Selection, { revision, rows, entries, changes }: Shown): void {
  const store = history.get(revision)!;
  for (const [key, entry] of entries) {
    expect(entry && { value: entry.value, modRevision: entry.modRevision }, key).toEqual(store.get(key) ?? null);
  }
  if (kind === 'key') return;

  const keys = [...store.keys()].filter((key) => key.startsWith(bytes));
  const isOpen = (prefix: string) => rows.some((row) => row.place === prefix && row.isOpen);
  const all = treeOf(keys, bytes.lastIndexOf('/') + 1, isOpen);
  for (const { kind, place, count } of rows) {
    if (kind === 'rest') while (all[0]?.split(' ')[1]?.startsWith(place)) all.shift();
    else if (count === null) expect(all.shift()).toContain(`${kind} ${place} `);
    else expect(all.shift()).toBe(`${kind} ${place} ${count}`);
  }
  expect(all, 'rows that are missing').toEqual([]);

  for (const { type, key, preview, revision: at } of changes) {
    expect(at).toBeLessThanOrEqual(revision);
    expect(history.get(at)!.get(key)).toEqual(type === 'put' ? { value: preview, modRevision: at } : undefined);
  }
  expect(new Set(changes.map(({ key, revision }) => `${key} ${revision}`)).size).toBe(changes.length);
}

test('the model equals the store at its revision, through writes, compactions, lost members and hidden tabs', async () => {
  const { client } = member;
  let values = 0;
  let compacted = 0;
  let revision = await record();
  const write = async (done: Promise<unknown>): Promise<void> => {
    await done;
    revision = await record();
  };
  const property = fc.asyncProperty(
    range,
    fc.uniqueArray(key, { maxLength: 20, size: 'max' }),
    fc.array(step, { maxLength: 40, size: 'max' }),
    async (range, first, steps) => {
      await write(client.delete('', { prefix: true }));
      await write(client.txn(Txn.if().do(...first.map((key) => Op.put(key, 'first')))));
      startWithMembers(links.flatMap(({ endpoints }) => endpoints));
      const model = new KeyModel(range, { beatMs: 20, pageKeys: 3 });
      const seen: [Shown, number][] = [];
      let shownAt = revision;
      model.shown.subscribe((shown) => void seen.push([shown, shownAt]));
      model.select(range);
      if (range.kind === 'key') model.hold(range.bytes);
      /** Asks for what the views would ask for if all rows were in sight. */
      const look = (): void => {
        for (const row of model.shown.value.rows) {
          if (row.kind === 'rest') model.loadRest(row);
          else if (row.kind === 'prefix') model.count(row.place);
        }
      };
      const passAll = (): void => {
        for (const pass of held?.splice(0) ?? []) pass();
      };
      const until = (isDone: () => boolean) =>
        expect.poll(() => isDone() || model.shown.value, { interval: 2 }).toBe(true);

      held = [];
      let stop: (() => void) | null = model.start();
      try {
        for (const one of steps) {
          if (one.do === 'put') await write(client.put(one.key, `value ${values++}`));
          else if (one.do === 'delete') await write(client.delete(one.key));
          else if (one.do === 'delete prefix') await write(client.delete(one.key, { prefix: true }));
          else if (one.do === 'look') look();
          else if (one.do === 'toggle') {
            model.setOpen(one.key, !model.shown.value.rows.some((row) => row.place === one.key && row.isOpen));
          } else if (one.do === 'open key') {
            if (range.kind === 'below' && one.key.startsWith(range.bytes)) model.hold(one.key);
          } else if (one.do === 'compact') {
            if (revision > compacted) await client.compact(revision, { physical: true });
            compacted = revision;
          } else if (one.do === 'lose member') {
            const own = links.find(({ endpoints }) => endpoints.includes(currentMember()));
            await Promise.all(links.map((link) => (link === own ? link.cut() : link.heal())));
          } else if (one.do === 'hide or show') {
            stop?.();
            shownAt = revision;
            stop = stop === null ? model.start() : null;
          } else if (one.do === 'pass' && stop !== null) {
            for (let i = 0; i < one.calls; i++) {
              await until(() => held!.length > 0);
              held.shift()!();
              await nextTurn();
            }
          } else if (stop !== null) {
            await until(() => {
              passAll();
              return model.shown.value.state === 'live';
            });
          }
          if (stop === null) expect(model.shown.value.state).not.toBe('live');
        }

        passAll();
        held = null;
        stop ??= model.start();
        // A model of a part of the store stays at the last revision that has changed that part.
        const isInRange = (key: string) => (range.kind === 'key' ? key === range.bytes : key.startsWith(range.bytes));
        const partAt = (at: number) => JSON.stringify([...(history.get(at) ?? [])].filter(([key]) => isInRange(key)));
        await until(() => {
          look();
          const { state, rows, changes, revision: at } = model.shown.value;
          const isLoaded = rows.every(({ kind, count }) => kind === 'key' || (kind === 'prefix' && count !== null));
          const endsWithTruth = changes.every(({ key }) => {
            const newest = changes.find((change) => change.key === key)!;
            return (
              history.get(revision)!.get(key)?.modRevision === (newest.type === 'put' ? newest.revision : undefined)
            );
          });
          return state === 'live' && isLoaded && endsWithTruth && partAt(at) === partAt(revision);
        });
      } finally {
        stop?.();
        passAll();
        held = null;
        await Promise.all(links.map((link) => link.heal()));
      }
      for (const [shown, shownAt] of seen) {
        if (shown.revision > 0) expectTrue(range, shown);
        if (shown.state === 'live') expect(shown.revision, 'the revision that is live').toBeGreaterThanOrEqual(shownAt);
      }
    },
  );
  // Few draws put a compaction between the snapshot, which takes four calls here, and the start of its watch.
  const puts = ['a/a', 'c'].map((key) => ({ do: 'put', key }));
  const gap = [{ kind: 'key', bytes: 'a/a' }, ['a'], [{ do: 'pass', calls: 4 }, ...puts, { do: 'compact' }]];
  await checkAsync(property, { runs: 25, examples: [gap] });
});
