import * as v from 'valibot';
import { expect, it } from 'vitest';
import { KeelError, Op } from '../../../src/client/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { codeOf, oneMember } from '../one-member.js';

/** Reads some changes, and ends the loop. */
async function take<T>(changes: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const change of changes) if (taken.push(change) === count) break;
  return taken;
}

describeStores('a typed watch', (kind) => {
  const { connect } = oneMember(kind);

  it('yields each change of its prefix with the old value and the revision (W6)', async () => {
    const flags = connect().namespace('typed/').json<number | null>();
    await using watch = flags.watch('in/');
    const start = await watch.created();
    await flags.put('in/a', 1);
    await flags.put('out', 1);
    await flags.put('in/a', null);
    await flags.delete('in/a');
    expect(await take(watch, 3)).toStrictEqual([
      { key: 'in/a', value: 1, oldValue: undefined, revision: start + 1 },
      { key: 'in/a', value: null, oldValue: 1, revision: start + 3 },
      { key: 'in/a', value: undefined, oldValue: null, revision: start + 4 },
    ]);
    expect(watch.nextRevision).toBe(start + 5);
  });

  it('gives an error in place of an old value that is compacted or invalid (W7)', async () => {
    const client = connect();
    await client.put('old/a', '1');
    const { revision } = (await client.put('old/a', '2')).header;
    await client.put('old/a', '"typo"');
    await client.put('old/a', '3');
    await client.compact(revision, { physical: true });
    const invalid: KeelError[] = [];
    const options = { startRevision: revision, onInvalid: (error: KeelError) => invalid.push(error) };
    const changes = await take(client.namespace('old/').json(v.number()).watch('', options), 2);
    expect(changes.map(({ oldValue }) => oldValue instanceof KeelError)).toEqual([true, true]);
    expect(changes).toMatchObject([
      { value: 2, oldValue: { code: 'ERR_COMPACTED', key: 'a' } },
      { value: 3, oldValue: { code: 'ERR_INVALID_VALUE', key: 'a', modRevision: revision + 1 } },
    ]);
    expect(invalid).toMatchObject([{ key: 'a', modRevision: revision + 1 }]);
    const compacted = client.text().watch('old/', { startRevision: revision - 1 });
    await expect(take(compacted, 1)).rejects.toMatchObject({ code: 'ERR_COMPACTED', compactRevision: revision });
  });

  it('resumes at the first revision that it has not delivered whole, however it ends (W6)', async () => {
    const client = connect().namespace('resume/');
    const startRevision = (await client.txn({ success: [Op.put('a', '1'), Op.put('b', '1')] })).header.revision;
    await client.put('c', '1');
    await client.put('d', '{');
    const open = (signal?: AbortSignal) => client.json().watch('', { startRevision, signal });
    for (const count of [1, 2, 3]) {
      const watch = open();
      await take(watch, count);
      expect(watch.nextRevision).toBe(startRevision + count - 1);
    }
    const failing = open();
    expect([await codeOf(take(failing, 4)), failing.nextRevision]).toEqual(['ERR_INVALID_VALUE', startRevision + 2]);
    const stop = new AbortController();
    const signalled = open(stop.signal);
    let count = 0;
    for await (const _ of signalled) if (++count === 1) stop.abort();
    expect([count, signalled.nextRevision]).toEqual([1, startRevision]);
    const unread = open();
    await take(open(), 3);
    expect(unread.nextRevision).toBe(startRevision);
    await unread.close();
    expect([await take(unread, 1), unread.nextRevision]).toEqual([[], startRevision]);
  });

  it('ends a loop that waits at its return(), and rejects options that it would have to ignore (C17)', async () => {
    const values = connect().text();
    const iterator = values.watch('quiet/')[Symbol.asyncIterator]();
    const next = iterator.next();
    await iterator.return();
    expect((await next).done).toBe(true);
    expect(() => values.watch('', { revision: 1 } as object)).toThrow('startRevision');
  });
});
