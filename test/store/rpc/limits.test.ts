import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { encodePutRequest, makePutRequest } from '../../../src/base/wire/index.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

/** Sizes around the limits of the member and the transport, with the error of a put. */
const SIZES = [1_572_000, 1_572_864, 1_600_000, 2_097_100, 2_097_152, 2_200_000];
const EXPECTED = [
  '0 ',
  '3 etcdserver: request is too large',
  '3 etcdserver: request is too large',
  '3 etcdserver: request is too large',
  '8 grpc: received message larger than max (2097162 vs. 2097152)',
  '8 grpc: received message larger than max (2200010 vs. 2097152)',
];

async function sizes(endpoint: string): Promise<string[]> {
  const client = new H2Client(endpoint);
  const answers: string[] = [];
  for (const size of SIZES) {
    const request = encodePutRequest({ ...makePutRequest(), key: 'big', value: Buffer.alloc(size) });
    const { code, message } = await client.unary('/etcdserverpb.KV/Put', request);
    answers.push(`${code} ${message}`);
  }
  const { code } = await client.unary('/etcdserverpb.Maintenance/Status', Buffer.alloc(0));
  answers.push(`lives: ${code}`);
  client.close();
  return answers;
}

describe('a message above the size limit', () => {
  let member: TestMember;
  beforeAll(async () => {
    member = await startTestMember();
  });
  afterAll(() => member.stop());

  test('is refused, and the member keeps serving', async () => {
    expect(await sizes(member.endpoint)).toEqual([...EXPECTED, 'lives: 0']);
  });

  test('has the same response from a real etcd', needs('etcd'), async () => {
    const cluster = await Cluster.start({ kind: 'etcd', size: 1 });
    try {
      expect(await sizes(cluster.endpoints[0]!)).toEqual([...EXPECTED, 'lives: 0']);
    } finally {
      await cluster.dispose();
    }
  });
});
