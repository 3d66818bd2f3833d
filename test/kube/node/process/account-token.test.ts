import { expect, test } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { ControllerContext } from '../../../../src/kube/kit/index.js';
import { AccountToken } from '../../../../src/kube/node/process/volumes/account-token.js';
import { podOf } from '../pod-of.js';

const HOUR_MS = 3_600_000;

/** A server whose tokens are numbers, under a clock that the test moves. */
function issuer() {
  const asked: { account: string; body: any }[] = [];
  const warnings: string[] = [];
  const state = { now: Date.parse('2026-01-01T00:00:00Z'), down: false };
  const post = async (_namespace: string, account: string, _subresource: string, body: any): Promise<KubeObject> => {
    if (state.down) throw new Error('connect ECONNREFUSED');
    asked.push({ account, body });
    const expirationTimestamp = new Date(state.now + body.spec.expirationSeconds * 1000).toISOString();
    return { apiVersion: 'v1', kind: 'x', metadata: {}, status: { token: `t${asked.length}`, expirationTimestamp } };
  };
  const context = {
    clock: { now: () => state.now },
    client: { resource: () => ({ post }) },
    log: { warn: (message: string) => void warnings.push(message) },
  } as unknown as ControllerContext;
  return { state, asked, warnings, context };
}

const pod = podOf([], { serviceAccountName: 'robot' });

test('a token is renewed when 80 % of its life is over', async () => {
  const { state, asked, context } = issuer();
  const token = new AccountToken(context, { path: 'token', audience: 'vault', expirationSeconds: 3600 });
  expect(await token.read(pod)).toBe('t1');
  expect(asked[0]).toMatchObject({
    account: 'robot',
    body: { spec: { audiences: ['vault'], boundObjectRef: { kind: 'Pod', name: 'p', uid: 'u' } } },
  });
  expect(token.renewAt - state.now).toBe(0.8 * HOUR_MS);
  state.now += 0.79 * HOUR_MS;
  expect(await token.read(pod)).toBe('t1');
  state.now += 0.01 * HOUR_MS;
  expect(await token.read(pod)).toBe('t2');
});

test('a token with a long life is renewed every day', async () => {
  const { state, context } = issuer();
  const token = new AccountToken(context, { path: 'token', expirationSeconds: 30 * 24 * 3600 });
  await token.read(pod);
  expect(token.renewAt - state.now).toBe(24 * HOUR_MS);
});

test('a token that cannot be renewed stays in use, and is requested again', async () => {
  const { state, warnings, context } = issuer();
  const token = new AccountToken(context, { path: 'token', expirationSeconds: 600 });
  state.down = true;
  await expect(token.read(pod)).rejects.toThrow('failed to fetch token: connect ECONNREFUSED');
  state.down = false;
  expect(await token.read(pod)).toBe('t1');
  state.now += 500_000;
  state.down = true;
  expect(await token.read(pod)).toBe('t1');
  expect(warnings).toEqual(['a service account token could not be renewed']);
  state.down = false;
  state.now = token.renewAt;
  expect(await token.read(pod)).toBe('t2');
});
