/** A test of a CommonJS service. Jest runs it in a realm of its own, whose classes are not those of Node's modules. */
const { KeelClient, KeelError } = require('small-package');

const client = new KeelClient({ endpoints: require('./endpoints.json') });
afterAll(() => client.close());

test('bytes and JSON come back as they were written', async () => {
  for (const bytes of [Buffer.from([0, 255]), new Uint8Array([1, 254]), new TextEncoder().encode('é')]) {
    await client.put('bytes', bytes);
    expect([...(await client.get('bytes')).kvs[0].value]).toEqual([...bytes]);
  }
  await client.json().put('json', { list: [1] });
  expect(await client.json().get('json')).toStrictEqual({ list: [1] });
});

test('a watch sees a write under a lock', async () => {
  const { header } = await client.withLock('lock', (lock) => client.put('guarded', 'yes', { guard: lock.guard() }));
  expect.assertions(1);
  for await (const { events } of client.watch('guarded', { startRevision: header.revision })) {
    expect(String(events[0].kv.value)).toBe('yes');
    break;
  }
});

test('a tick runs once', async () => {
  const [job, tick] = [jest.fn(), new Date()];
  await Promise.all([client.once('job', tick, job), client.once('job', tick, job)]);
  expect(job).toHaveBeenCalledTimes(1);
});

test('a refused call rejects with a KeelError', async () => {
  await expect(client.get('bytes', { revision: 1e9 })).rejects.toThrow(KeelError);
});
