import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { makeTokenSigner } from '../../../src/base/env/auth/token-signer.js';
import { Auth, KV, UserAddOptions } from '../../../src/base/wire/index.js';
import { JwtTokens } from '../../../src/store/auth/jwt.js';
import { RawClient } from '../../support/clients/raw-client.js';
import type { Kind } from '../../support/servers/cluster/options.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';

const SECRET = 'a secret of the test';
const DAY_S = 86_400;

function signed(claims: object): string {
  const parts = [{ alg: 'HS256', typ: 'JWT' }, claims].map((part) => Buffer.from(JSON.stringify(part)));
  const text = parts.map((part) => part.toString('base64url')).join('.');
  return `${text}.${createHmac('sha256', SECRET).update(text).digest('base64url')}`;
}

describe('a token that another program signs', () => {
  test.each([
    [{}, [999, 1000, 1999, 2000, 1e12]],
    [{ nbf: 0, exp: 0 }, [999, 1000, 1999, 2000, 1e12]],
    [{ nbf: 1 }, [1000, 1999, 2000, 1e12]],
    [{ exp: 2 }, [999, 1000, 1999]],
    [{ nbf: 1.9, exp: 2.9 }, [1000, 1999]],
    [{ nbf: 2, exp: 1 }, []],
    [{ nbf: '1' }, []],
    [{ exp: null }, []],
  ])('with the claims %j is valid at the milliseconds %j', (claims, expected) => {
    let now = 0;
    const tokens = new JwtTokens(makeTokenSigner('HS256', null, Buffer.from(SECRET)), 1000, { wall: () => now });
    const token = signed({ username: 'root', revision: 1, ...claims });
    const isValidAt = (ms: number): boolean => {
      now = ms;
      return typeof tokens.verify(token) !== 'string';
    };
    const times = [999, 1000, 1999, 2000, 1e12];
    expect(times.filter(isValidAt)).toEqual(expected);
    // A token that was verified before is judged by the clock again, also if the clock was set back.
    expect(times.reverse().filter(isValidAt).reverse()).toEqual(expected);
  });

  test('gets the same response as from etcd, for each kind of value of each claim', needs('etcd-3.7'), async () => {
    const dir = mkdtempSync(join(tmpdir(), 'keel-tokens-'));
    onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
    writeFileSync(join(dir, 'secret'), SECRET);
    const now = Math.floor(Date.now() / 1000);
    const times = [undefined, 0, 0.5, -1, now - DAY_S, now + DAY_S, now + DAY_S + 0.5, now * 1000];
    const values = [...times, null, true, '', 'text', String(now + DAY_S), [], ['a', 1], {}];
    const claims = [
      ...['iss', 'sub', 'aud', 'exp', 'nbf', 'iat', 'jti'].flatMap((name) => values.map((v) => ({ [name]: v }))),
      ...times.flatMap((nbf) => times.map((exp) => ({ nbf, exp }))),
      ...[undefined, null, 5, 'nobody'].map((username) => ({ username })),
      ...[undefined, null, '4', 0, 1, 4.5].map((revision) => ({ revision })),
    ];

    async function responsesOf(kind: Kind): Promise<string[]> {
      const flags = [`--auth-token=jwt,sign-method=HS256,priv-key=${join(dir, 'secret')}`];
      await using cluster = await Cluster.start({ kind, size: 1, flags });
      const client = new RawClient(cluster.first.endpoint);
      onTestFinished(() => client.close());
      await client.ask(Auth.UserAdd, { name: 'root', options: UserAddOptions.make({ noPassword: true }) });
      await client.ask(Auth.RoleAdd, { name: 'root' });
      await client.ask(Auth.UserGrantRole, { user: 'root', role: 'root' });
      await client.ask(Auth.AuthEnable, {});
      const responses: string[] = [];
      for (const claim of claims) {
        const caller = `token:${signed({ username: 'root', revision: 4, ...claim })}`;
        const outcomes = [
          await client.ask(KV.Put, { key: 'a' }, caller),
          await client.ask(KV.Range, { key: 'a' }, caller),
        ];
        responses.push(`${JSON.stringify(claim)}: ${outcomes.map((one) => (one.ok ? 'OK' : one.text)).join(', ')}`);
      }
      const bearer = `token:Bearer ${signed({ username: 'root', revision: 4 })}`;
      return [...responses, `with the prefix Bearer: ${(await client.ask(KV.Put, { key: 'a' }, bearer)).ok}`];
    }

    const [ours, theirs] = await Promise.all([responsesOf('keel'), responsesOf('etcd-3.7')]);
    expect(theirs).toContain('{}: OK, OK');
    expect(theirs.join()).toContain('invalid auth token');
    expect(ours).toEqual(theirs);
  });
});
