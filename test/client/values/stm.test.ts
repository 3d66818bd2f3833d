// @module-tag extended
import * as v from 'valibot';
import { expect, it } from 'vitest';
import type { Isolation } from '../../../src/client/index.js';
import { describeStores } from '../../support/servers/stores.js';
import { codeOf, compactAll, oneMember } from '../one-member.js';

describeStores('update and STM of the client', (kind) => {
  const { connect, connectFaulty } = oneMember(kind);

  it('a hundred updates of one key all count, in far fewer than n²/2 attempts (T1)', async () => {
    const [client, line] = connectFaulty();
    await Promise.all(Array.from({ length: 100 }, () => client.json<number>().update('n', (n = 0) => n + 1)));
    expect(await client.text().get('n')).toBe('100');
    expect(line.txns).toBeLessThan(3000);
  });

  it('update keeps the lease of its key, and writes nothing for undefined', async () => {
    const client = connect();
    const { id } = await client.lease.grant(60);
    await client.put('leased', 'a', { lease: id });
    expect(`${await client.update('leased', (old) => `${old}b`)}`).toBe('ab');
    expect(`${await client.update('leased', () => undefined)}`).toBe('ab');
    expect((await client.get('leased')).kvs[0]).toMatchObject({ lease: id, version: 2 });
  });

  it('update and stm keep the fields and digits that their function cannot see, unless it deletes the key first (T3)', async () => {
    const client = connect();
    const users = client.json(v.object({ age: v.number(), rate: v.number(), pet: v.optional(v.string()) }));
    await client.put('ann', '{"age":31,"rate":0.12345678901234567891,"pet":"cat","town":"Oslo"}');
    await users.update('ann', (ann) => ({ age: 32, rate: ann!.rate }));
    await users.stm(async (tx) => tx.put('ann', { ...(await tx.get('ann'))!, age: 33 }));
    expect(await client.text().get('ann')).toBe('{"age":33,"rate":0.12345678901234567891,"town":"Oslo"}');
    await users.stm(async (tx) => {
      await tx.get('ann');
      tx.delete('ann');
      tx.put('ann', { age: 1, rate: 1 });
    });
    expect(await client.text().get('ann')).toBe('{"age":1,"rate":1}');
  });

  it('an update whose request is delayed is applied once (T2)', async () => {
    const [client, line] = connectFaulty();
    await client.put('delayed', '0');
    const deliver = line.holdRequest();
    expect(await client.json<number>().update('delayed', (n = 0) => n + 1)).toBe(1);
    await deliver();
    expect((await client.get('delayed')).kvs[0]?.version).toBe(2);
  });

  it('an update whose answer is lost is not repeated, and says that it may have happened (T2)', async () => {
    const [client, line] = connectFaulty();
    await client.put('lost', '0');
    line.loseAnswer();
    await expect(client.json<number>().update('lost', (n = 0) => n + 1)).rejects.toMatchObject({
      mayHaveHappened: true,
    });
    expect(await client.text().get('lost')).toBe('1');
  });

  it.each<[Isolation, string, string[]]>([
    ['serializable-snapshot', 'read', ['old', 'new']],
    ['serializable-snapshot', 'written', ['old', 'old']],
    ['serializable', 'read', ['old', 'new']],
    ['serializable', 'written', ['old']],
    ['repeatable-reads', 'read', ['new']],
    ['repeatable-reads', 'first', ['old', 'old']],
    ['read-committed', 'first', ['old']],
  ])(
    'at %s, with a change of the key "%s" after the first read, the attempts read %j',
    async (isolation, changed, reads) => {
      const values = connect().namespace(`${isolation} ${changed}/`).text();
      await values.put('read', 'old');
      const seen: unknown[] = [];
      await values.stm(
        async (tx) => {
          await tx.get('first');
          if (seen.length === 0) await values.put(changed, 'new');
          seen.push(await tx.get('read'));
          tx.put('written', 'mine');
        },
        { isolation },
      );
      expect([seen, await values.get('written')]).toEqual([reads, 'mine']);
    },
  );

  it('an STM reads its own writes, and writes nothing if it throws', async () => {
    const values = connect().text();
    await values.put('own', 'stored');
    const thrown = values.stm(async (tx) => {
      tx.delete('own');
      const deleted = await tx.get('own');
      tx.put('own', '');
      throw [deleted, await tx.get('own')];
    });
    await expect(thrown).rejects.toEqual([undefined, '']);
    expect(await values.get('own')).toBe('stored');
  });

  it('an STM begins again when its revision is compacted', async () => {
    const client = connect();
    let attempts = 0;
    await client.stm(async (tx) => {
      await tx.get('a');
      if (++attempts === 1) await compactAll(client);
      await tx.get('b');
    });
    expect(attempts).toBe(2);
  });

  it('an STM refuses an unknown isolation, and a write after its end', async () => {
    const client = connect();
    expect(await codeOf(client.stm(() => {}, { isolation: 'snapshot' as never }))).toBe('ERR_INVALID_ARGUMENT');
    const tx = await client.stm((tx) => tx);
    expect(() => tx.put('late', '')).toThrow('is an await missing?');
  });
});
