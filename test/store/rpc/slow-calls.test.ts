import { expect, test, vi } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { describeRequest, KV } from '../../../src/base/wire/index.js';
import { SlowCalls } from '../../../src/store/rpc/interceptors/slow-calls.js';
import { Phases } from '../../../src/store/server/index.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { compared, put, putOp, txn } from '../auth/support/story.js';
import { startTestMember } from './support/member.js';

test('slow calls and applies are logged without values', async () => {
  const member = await startTestMember({ warningUnaryMs: -1, warningApplyMs: -1 });
  const client = new RawClient(member.endpoint);
  try {
    await client.call(
      'KV/Put',
      'PutRequest',
      'PutResponse',
      { key: Buffer.from('a'), value: Buffer.from('secret') },
      5000,
    );
    await client.call('KV/Range', 'RangeRequest', 'RangeResponse', { key: Buffer.from('a'), limit: 3 }, 5000);
  } finally {
    client.close();
    await member.stop();
  }
  const calls = member.log.filter(({ msg }) => msg === 'request stats');
  expect(calls.map(({ level, fields }) => [level, fields['response type'], fields['request content']])).toEqual([
    ['warn', '/etcdserverpb.KV/Put', 'key:"a" value_size:6'],
    ['warn', '/etcdserverpb.KV/Range', 'key:"a" limit:3'],
  ]);
  expect(calls[0]?.fields).toMatchObject({ 'request size': 11, remote: expect.stringMatching(/^127\.0\.0\.1:\d+$/) });
  expect(calls[0]?.fields['time spent']).toMatch(/^\d+\.\d{3}ms$/);
  const applies = member.log.filter(({ msg }) => msg === 'apply request took too long');
  expect(applies.map(({ fields }) => fields.request)).toContain('put:<key:"a" value_size:6>');
  expect(applies.map(({ fields }) => fields)).toContainEqual(
    expect.objectContaining({ prefix: 'read-only range ', request: 'key:"a" limit:3' }),
  );
  expect(member.keel.member.metrics().appliesSlow).toBe(applies.length);
  expect(JSON.stringify(member.log)).not.toContain('secret');
});

test('fast calls are logged at the level debug only', async () => {
  const member = await startTestMember({ warningUnaryMs: 60_000 });
  const client = new RawClient(member.endpoint);
  await client.call('KV/Range', 'RangeRequest', 'RangeResponse', { key: Buffer.from('a') }, 5000);
  client.close();
  await member.stop();
  const calls = member.log.filter(({ msg }) => msg === 'request stats');
  expect(calls).toMatchObject([{ level: 'debug', fields: { 'request content': 'key:"a"' } }]);
});

test('a slow call is not even decoded if the log takes no warnings', () => {
  const decode = vi.fn();
  const calls = new SlowCalls(1, nullLogger, { wall: () => 0 });
  calls.note(
    { ...KV.Put, request: { ...KV.Put.request, decode } },
    { request: Buffer.alloc(0), phases: new Phases() },
    0,
    1000,
    0,
  );
  expect(decode).not.toHaveBeenCalled();
});

test('the description of a request contains no password and no value', () => {
  const line = describeRequest({
    name: 'alice',
    password: 'pw',
    hashedPassword: 'h',
    compare: [1, 2],
    id: 5n,
    empty: '',
  });
  expect(line).toBe('name:"alice" compare_count:2 id:5');
});

test('the description of a transaction has its first keys, and no values', () => {
  const value = Buffer.from('secret');
  const puts = Array.from({ length: 10 }, (_, i) => putOp(put(`k${i}`, { value })));
  const line = describeRequest(txn(puts, [{ ...compared('guard'), value }]));
  expect(line).toMatch(/^compare:<result:\w+ target:\w+ key:"guard" .*> success:<request_put:<key:"k0" value_size:6> /);
  expect(line).toMatch(/key:"k7" value_size:6> and 2 more> failure:<>$/);
  expect(line).not.toContain('secret');
});
