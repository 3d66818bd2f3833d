// @module-tag extended
/** `keelctl history`, `diff` and `undo` on drawn histories. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { Op } from '../../../src/client/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { until } from '../../support/time/until.js';
import { checkAsync } from '../../support/vitest/fc.js';
import type { Version } from './support/model.js';
import { Model } from './support/model.js';
import { numbered, Store } from './support/store.js';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const name = fc.constantFrom('a', 'a/1', 'a/2', 'a\0', 'a\xff', 'b');
const version = fc.record({
  value: fc.constantFrom('', 'x', 'y\n', '{"a":1}', '\0\xfe'),
  isLeased: fc.nat(9).map((n) => n === 5),
});
const transaction = fc.dictionary(name, fc.option(version, { nil: undefined, freq: 3 }), { minKeys: 1, maxKeys: 4 });
const scenario = fc.record({
  history: fc.array(transaction, { minLength: 3, maxLength: 8 }),
  /** These are written while the plan waits for its confirmation. */
  later: fc.array(transaction, { maxLength: 2 }),
  selected: fc.constantFrom(' --prefix', 'a --prefix', 'a'),
  picks: fc.tuple(fc.nat(), fc.nat()),
  form: fc.constantFrom('revision', 'range', 'range', 'state', 'state --delete-newer'),
  isOnlyDeleted: fc.boolean(),
  /** Whether the undo of a revision or a range is given the selected keys. */
  isNarrowed: fc.boolean(),
  /** With a file, the cluster is compacted at this pick before the undo. */
  compaction: fc.option(fc.nat()),
});

describeStores('history, diff and undo', (kind) => {
  const backupDir = mkdtempSync(join(tmpdir(), 'keel-undo-'));
  const backupUrl = pathToFileURL(backupDir).href;
  afterAll(() => rmSync(backupDir, { recursive: true, force: true }));
  // Only Keel writes a continuous backup.
  const store = new Store({ kind, flags: kind === 'keel' ? [`--backup-url=${backupUrl}`] : [] });
  const sources = kind === 'keel' ? ['history', 'snapshot', 'backup'] : ['history', 'snapshot'];
  let runs = 0;

  test.each(sources)(
    'agree with a model on the %s, and leave alone what is written after the plan',
    { timeout: 600_000 },
    async (origin) => {
      const { id: lease } = await store.client.lease.grant(3600);
      const property = fc.asyncProperty(scenario, async ({ history, later, selected, picks, form, ...options }) => {
        const root = `/${runs++}/`;
        const model = new Model();
        const write = async (drawn: Partial<Record<string, Version | undefined>>): Promise<void> => {
          const all = Object.keys(drawn)
            .sort()
            .map((key) => [root + key, drawn[key]] as const);
          const writes = all.filter(([key, put]) => put ?? model.at(key));
          const success = writes.map(([key, put]) =>
            put ? Op.put(bytes(key), bytes(put.value), put.isLeased ? { lease } : {}) : Op.delete(bytes(key)),
          );
          const { revision } = (await store.client.txn({ success })).header;
          if (writes.length > 0) model.log.push({ revision, writes: new Map(writes) });
        };
        const compactRevision = await store.compact();
        if (origin === 'backup') await until(async () => (await store.ctl('backup now')).code === 0);
        for (const drawn of [{ a: { value: 'first', isLeased: false } }, ...history]) await write(drawn);
        const [key, prefixFlag] = (root + selected).split(' ') as [string, string?];
        const keys = model.keys.filter((each) => (prefixFlag ? each.startsWith(key) : each === key));
        const [picked, other] = [model.log[picks[0] % model.log.length]!, model.log[picks[1] % model.log.length]!];
        let source = origin === 'snapshot' ? ` --snapshot ${await store.snapshot()}` : '';
        if (origin === 'backup') {
          source = ` --backup ${backupUrl}`;
          await until(async () => (await store.ctl(`diff ${root} --from ${model.newest}${source}`)).code === 0);
        }

        expect(await store.json(`history ${root}${selected}`)).toMatchObject({
          code: 0,
          compact_revision: compactRevision,
          revisions: model.history(keys),
        });

        const changes = model.differing(keys, picked.revision, other.revision).map((each) => {
          const [from, to] = [model.at(each, picked.revision), model.at(each, other.revision)];
          return { key: btoa(each), from: from ? btoa(from.value) : null, to: to ? btoa(to.value) : null };
        });
        const diff = await store.json(
          `diff ${root}${selected} --from ${picked.revision} --to ${other.revision}${source}`,
        );
        expect(diff).toMatchObject({ code: 0, changes });

        const isRevert = form === 'revision' || form === 'range';
        const isOnlyDeleted = options.isOnlyDeleted && form !== 'state --delete-newer';
        const ends = form === 'range' ? [picked.revision, other.revision] : [picked.revision];
        const target = Math.min(...ends) - Number(isRevert);
        const last = isRevert ? Math.max(...ends) : model.newest;
        const taken = (isRevert && !options.isNarrowed ? model.keys : keys).filter(
          (each) =>
            (model.at(each, target) ?? model.at(each, last)) && (!isRevert || model.isTouchedAfter(each, target, last)),
        );
        fc.pre(taken.length > 0);
        // A compaction hides the deletes that it covers, unless a snapshot has them. The keys that came and went then count as unchanged.
        let knownFrom = last;
        if (origin !== 'history' && options.compaction !== null) {
          const { revision } = model.log[options.compaction % model.log.length]!;
          // Servers differ in whether a watch from the compact revision itself gets the deletes of that revision.
          if (revision !== last + 1) await store.client.compact(revision);
          if (revision > last + 1 && origin === 'backup') knownFrom = revision;
        }
        const actions = new Map<string, string>();
        for (const each of model.differing(taken, target)) {
          const action = model.action(each, target);
          const isAbsent = !model.at(each) && !model.at(each, last);
          const hasChanged = isAbsent
            ? action === 'create' && model.isTouchedAfter(each, knownFrom)
            : model.isTouchedAfter(each, last);
          if (isOnlyDeleted && model.at(each, last)) actions.set(each, 'skipped');
          else if (hasChanged) actions.set(each, 'conflict');
          else actions.set(each, form === 'state' && action === 'delete' ? 'newer' : action);
        }
        const planRevision = model.newest;
        const onPrompt = async (): Promise<void> => {
          for (const drawn of later) await write(drawn);
        };
        const revisions = form === 'range' ? `${target}..${last}` : `${last}`;
        const args = isRevert
          ? `${revisions}${options.isNarrowed ? ` ${root}${selected}` : ''}`
          : form.replace('state', `${root}${selected} --to ${target}`);
        const command = `undo ${args}${isOnlyDeleted ? ' --only-deleted' : ''}${source}`;
        const undone = await store.json(command, { stdin: 'y\n', onPrompt });

        const writes = new Map<string, Version | undefined>();
        for (const [each, action] of actions) {
          if (!['create', 'overwrite', 'delete'].includes(action)) continue;
          if (!model.isTouchedAfter(each, planRevision)) writes.set(each, model.at(each, target));
          else if (model.differing([each], target).length > 0) actions.set(each, 'conflict');
          else actions.delete(each);
        }
        expect(undone).toMatchObject({
          code: Number([...actions.values()].includes('conflict')),
          keys: [...actions].map(([each, action]) => ({ key: btoa(each), action })),
          written: writes.size,
          revision: writes.size === 0 ? 0 : model.newest + 1,
        });
        const beforeUndo = model.values();
        model.log.push({ revision: model.newest + 1, writes });
        expect(await store.values(root)).toEqual(model.values());

        if (writes.size > 0) expect((await store.ctl(`undo ${undone.revision} --yes`)).code).toBe(0);
        expect(await store.values(root)).toEqual(beforeUndo);
      });
      await checkAsync(property, { runs: origin === 'backup' ? 5 : 8 });
    },
  );

  test('lose no later write with a concurrent writer, a compaction and a kill midway', {
    timeout: 600_000,
  }, async () => {
    const count = 400;
    const indexes = fc.uniqueArray(fc.nat(count - 1), { minLength: 5, maxLength: 30 });
    const drawn = fc.record({ during: indexes, afterKill: indexes, isRevert: fc.boolean(), compacts: fc.boolean() });
    const property = fc.asyncProperty(drawn, async ({ during, afterKill, isRevert, compacts }) => {
      const root = `/${runs++}/`;
      await store.fill(root, count);
      const wanted = await store.values(root);
      const mistake = await store.deletePrefix(root);
      const putLater = async (index: number): Promise<void> => {
        wanted[numbered(root, index)] = 'later';
        await store.put(numbered(root, index), 'later');
      };
      const command = `undo ${isRevert ? mistake : `${root} --prefix --to ${mistake - 1}`} --yes --max-txn-ops 2`;
      const { child, exited } = store.spawn(command);
      for await (const _ of store.client.watch(root, { prefix: true, startRevision: mistake + 1 })) break;
      await Promise.all(during.map(putLater));
      child.kill('SIGKILL');
      await exited;
      const restored = Object.entries(await store.values(root)).filter(([, value]) => value === 'old');
      // On a machine that stalls this process, the undo can end before the kill.
      fc.pre(restored.length < count / 2);

      for (const index of afterKill) await putLater(index);
      // The last restored key may be of a transaction whose answer the killed process never got. After a compaction, only another
      // key of that transaction could tell that it was applied, so an earlier key is deleted then.
      for (const [key] of compacts ? restored.slice(-3, -2) : restored.slice(-1)) {
        await store.client.delete(key);
        delete wanted[key];
      }
      if (compacts) await store.compact();
      expect(await store.ctl(command)).toMatchObject({ code: 1, err: expect.stringContaining('undo --continue') });
      const { code, counts, written } = await store.json('undo --continue --yes');
      expect(await store.values(root)).toEqual(wanted);
      expect(written + counts.conflict + counts.unchanged).toBe(count);
      expect(code).toBe(Number(counts.conflict > 0));
      expect((await store.ctl('undo --continue --yes')).err).toContain('has no unfinished undo');
    });
    const dropPlan = async (): Promise<void> => void (await store.ctl('undo --abort'));
    await checkAsync(property.afterEach(dropPlan), { runs: 3 });
  });
});
