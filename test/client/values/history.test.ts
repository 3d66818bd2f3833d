import { expect, test } from 'vitest';
import type { Change } from '../../../src/client/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { codeOf, oneMember } from '../one-member.js';

describeStores('the history of a key', (kind) => {
  const { connect, connectFaulty } = oneMember(kind);

  test('has all changes across deletions, or says why it has not (S5)', async () => {
    const client = connect();
    const view = client.namespace('flags/').json<number | null>();
    expect(await view.history('ä')).toMatchObject({ changes: [], more: false, compactRevision: 0 });
    const all: Change<number | null>[] = [];
    for (const value of [1, null, undefined, 3, 4, undefined]) {
      const { header } = await (value === undefined ? client.delete('flags/ä') : view.put('ä', value));
      all.unshift({ key: 'ä', value, revision: header.revision });
      await view.put('äb', 0);
    }
    const expectHistory = async (limit: string | null, count: number, more: boolean, compactRevision: number) => {
      const { header: _, ...history } = await view.history('ä', { limit });
      expect(history).toEqual({ changes: all.slice(0, count), more, compactRevision });
    };
    await Promise.all([
      expectHistory(null, 6, false, 0),
      expectHistory('6', 6, false, 0),
      expectHistory('2', 2, true, 0),
    ]);
    // A compaction keeps the value of its revision, but no deletion.
    for (const [at, count] of [
      [all[4]!.revision + 1, 5],
      [all[3]!.revision, 3],
      [all[1]!.revision, 2],
      [all[0]!.revision, 0],
    ] as const) {
      await client.compact(at);
      await Promise.all([expectHistory('', count, false, at), expectHistory('2', Math.min(2, count), count > 2, at)]);
    }
  });

  test('has the present value, however long ago it was written (S5)', async () => {
    const client = connect();
    const { revision } = (await client.put('old', 'gold')).header;
    const compactRevision = (await client.put('other', '')).header.revision;
    await client.compact(compactRevision);
    expect(await client.text().history('old')).toMatchObject({
      changes: [{ value: 'gold', revision }],
      compactRevision,
    });
  });

  test('ends at its timeout, at its signal and with its client, and otherwise outlasts broken streams', async () => {
    const [client, line] = connectFaulty();
    const view = client.text();
    await view.put('cut', 'a');
    line.cutStreams();
    const patient = view.history('cut', { timeoutMs: 0 });
    expect(await codeOf(view.history('cut', { signal: AbortSignal.timeout(50) }))).toBe('ERR_CANCELED');
    expect(await codeOf(view.history('cut', { timeoutMs: 50 }))).toBe('ERR_DEADLINE_EXCEEDED');
    line.heal();
    expect((await patient).changes).toMatchObject([{ value: 'a' }]);
    line.cutStreams();
    const closed = codeOf(view.history('cut', { timeoutMs: 0 }));
    await client.close();
    expect(await closed).toBe('ERR_CANCELED');
  });

  // This is the last test, since it turns authentication on.
  test('needs only the permission to read that key', async () => {
    const admin = connect();
    await admin.put('mine', 'a');
    for (const name of ['root', 'ann']) {
      await admin.auth.userAdd(name, 'secret');
      await admin.auth.roleAdd(name);
      await admin.auth.userGrantRole(name, name);
    }
    await admin.auth.roleGrantPermission('ann', 'read', 'mine');
    await admin.auth.enable();
    const view = connect({ auth: { name: 'ann', password: 'secret' } }).text();
    expect((await view.history('mine')).changes).toMatchObject([{ value: 'a' }]);
    expect(await codeOf(view.history('other'))).toBe('ERR_PERMISSION_DENIED');
  });
});
