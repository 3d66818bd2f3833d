import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { RefusedTokens } from '../../../src/store/server/requests/refused-tokens.js';
import { Members } from '../../support/servers/members.js';

function signed(claims: object, key = 'secret', alg = 'HS256'): string {
  const parts = [{ alg }, { username: 'root', revision: 4, ...claims }];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${text}.${createHmac('sha256', key).update(text).digest('base64url')}`;
}

const TOKENS_BY_REASON = {
  simple: { malformed: 'nonsense', unknown: 'abcdefghijklmnop.1' },
  jwt: {
    malformed: 'nonsense',
    signature: signed({}, 'other'),
    method: signed({}, 'secret', 'none'),
    expired: signed({ exp: 1 }),
    'not valid yet': signed({ nbf: 1e11 }),
    username: signed({ username: 5 }),
  },
};

test.each(['simple', 'jwt'] as const)('a member logs why it refuses a %s token, without the token', async (kind) => {
  const members = new Members();
  onTestFinished(() => members.dispose());
  const keyFile = members.path('key');
  writeFileSync(keyFile, 'secret');
  const authToken = kind === 'simple' ? kind : `jwt,sign-method=HS256,priv-key=${keyFile}`;
  const keel = await members.start({ config: { authToken } });
  await keel.ready;
  const post = async (path: string, body: object, headers = {}) =>
    (await fetch(`${keel.clientUrls[0]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), headers })).text();
  await post('auth/user/add', { name: 'root', options: { no_password: true } });
  await post('auth/role/add', { name: 'root' });
  await post('auth/user/grant', { user: 'root', role: 'root' });
  await post('auth/enable', {});
  for (const [reason, authorization] of Object.entries(TOKENS_BY_REASON[kind])) {
    expect(await post('kv/put', { key: 'YQ==' }, { authorization })).toContain('invalid auth token');
    const line = members.log.filter(({ msg }) => msg === 'invalid auth token').at(-1);
    expect(line?.fields.error).toContain(reason);
    expect(Object.values(line!.fields).join()).not.toContain(authorization);
  }
});

test('each reason to refuse a token is logged once a minute, with the count of the lines left out', () => {
  const lines: LogLine[] = [];
  let now = 0;
  const refused = new RefusedTokens({ clock: { now: () => now, wall: () => 0 }, log: memoryLogger(lines) });
  for (; now <= 60_000; now += 1000) refused.note('expired');
  refused.note('forged');
  const logged = lines.map(({ fields }) => `${fields.error} ${fields['suppressed-lines']}`);
  expect(logged).toEqual(['expired 0', 'expired 59', 'forged 0']);
});
