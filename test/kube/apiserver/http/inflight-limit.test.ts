// @module-tag extended
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { InflightLimit } from '../../../../src/kube/apiserver/http/inflight-limit.js';
import { readBody } from '../../../../src/kube/apiserver/http/request-body.js';
import { until } from '../../../support/time/until.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';

const REVIEWS = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
const user = (username: string) => ({ username, uid: '', groups: [], extra: {} });

test('unfinished bodies of one user keep neither other users nor the administrator from writing', async () => {
  const tokenFile = ['bob', 'eve', 'joe'].map((name) => `${name},${name},1\n`).join('');
  const plane = await Plane.start('embedded', { controllers: [], tokenFile, maxMutatingInflight: 4 });
  const api = new ApiClient(plane);
  const session = connect(plane.kube.url, { ca: readFileSync(join(plane.dir, 'data', 'pki', 'ca.crt')) });
  onTestFinished(async () => {
    session.destroy();
    api.close();
    await plane.stop();
  });
  const body = { spec: { nonResourceAttributes: { path: '/', verb: 'get' } } };
  const review = async (name: string) =>
    (await api.call(`POST ${REVIEWS}`, { as: 'nobody', headers: { authorization: `Bearer ${name}` }, body })).status;
  /** Begins four requests, and waits until all but `places` are refused. */
  const stall = async (name: string, places: number) => {
    let refused = 0;
    for (let i = 0; i < 4; i++) {
      const stream = session.request({ ':method': 'POST', ':path': REVIEWS, authorization: `Bearer ${name}` });
      stream.on('response', (head) => (refused += head[':status'] === 429 ? 1 : 0)).on('error', () => {});
      stream.write('{');
    }
    await until(() => refused === 4 - places, `${name} has ${places} places`);
  };
  await stall('bob', 2);
  expect([await review('bob'), await review('eve')]).toEqual([429, 201]);
  await stall('eve', 1);
  await stall('joe', 1);
  expect((await api.call(`POST ${REVIEWS}`, { body })).status).toBe(201);
  session.destroy();
  await until(async () => (await review('bob')) === 201, 'the places are free again');
});

test("the ServiceAccounts of a namespace share one user's in-flight limit", () => {
  const limit = new InflightLimit(2);
  limit.enter(user('system:serviceaccount:a:one'));
  expect(() => limit.enter(user('system:serviceaccount:a:two'))).toThrow('Too many requests');
  limit.enter(user('system:serviceaccount:b:one'));
});

test('a body that has not arrived after a minute is refused', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const request = Object.assign(new PassThrough(), { headers: {}, complete: false });
  const outcome = readBody(request as unknown as IncomingMessage).catch((err: unknown) => err);
  await vi.advanceTimersByTimeAsync(59_000);
  request.write('{');
  expect(vi.getTimerCount()).toBe(1);
  await vi.advanceTimersByTimeAsync(1000);
  expect(await outcome).toMatchObject({ code: 408 });
});
