/** Keel.Usage. test/cli/usage.test.ts compares it with a model, and tests its permissions. */
import { expect, onTestFinished, test } from 'vitest';
import { Members } from '../../support/servers/members.js';

test('the JSON gateway lists the bytes of each prefix, largest first, and rejects a bad request', async () => {
  const members = new Members();
  onTestFinished(() => members.dispose());
  const member = await members.start();
  await member.ready;
  const post = async (path: string, body: object) =>
    (await fetch(`${member.clientUrls[0]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
  for (const key of ['a/1', 'b/1', 'b/2', 'b/2']) await post('kv/put', { key: btoa(key), value: btoa('value') });
  expect(await post('keel/usage', { limit: 1 })).toMatchObject({
    prefixes: [{ prefix: btoa('b/'), keys: '2', bytes: '16', old_revisions: '1', old_bytes: '8' }],
    other_prefixes: '1',
    total: { keys: '3', bytes: '24' },
  });
  for (const bad of [{ limit: 10_001 }, { limit: -1 }, { depth: -1 }])
    expect(await post('keel/usage', bad)).toMatchObject({ code: 3 });
});
