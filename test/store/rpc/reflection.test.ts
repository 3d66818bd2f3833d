import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ServiceDefinition } from '@grpc/proto-loader';
import { loadFileDescriptorSetFromObject, loadSync } from '@grpc/proto-loader';
import descriptor from 'protobufjs/ext/descriptor/index.js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PutRequest, RPCS } from '../../../src/base/wire/index.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { findProgram, REPO_ROOT } from '../../support/programs/binaries.js';
import { withCluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

const run = promisify(execFile);
const SERVICE = 'grpc.reflection.v1.ServerReflection';
const definitions = loadSync(join(REPO_ROOT, 'proto', 'reflection.proto'), { keepCase: true });
const method = (definitions[SERVICE] as ServiceDefinition).ServerReflectionInfo!;

let member: TestMember;
let client: H2Client;
beforeAll(async () => {
  member = await startTestMember();
  client = new H2Client(member.endpoint);
});
afterAll(async () => {
  client.close();
  await member.stop();
});

async function ask(request: object, path = method.path): Promise<any> {
  const { messages } = await client.unary(path, method.requestSerialize(request));
  return method.responseDeserialize(messages[0]!);
}

describe('gRPC reflection', () => {
  test.each(['v1', 'v1alpha'])('lists every service, as %s', async (version) => {
    const answer = await ask({ list_services: '' }, method.path.replace('v1', version));
    const names = answer.list_services_response.service.map(({ name }: { name: string }) => name);
    expect(names.sort()).toEqual([...new Set(RPCS.map(({ service }) => service)), SERVICE].sort());
  });

  test('gives the file of a method with its imports, from which a client encodes a put', async () => {
    const answer = await ask({ file_containing_symbol: 'v3lockpb.Lock.Unlock' });
    const file = answer.file_descriptor_response.file_descriptor_proto.map((bytes: Buffer) =>
      descriptor.FileDescriptorProto.decode(bytes),
    );
    expect(file.map(({ name }: { name: string }) => name).sort()).toEqual(
      ['authpb', 'etcdserverpb', 'mvccpb', 'v3lockpb'].map((name) => `${name}.proto`),
    );
    const { Put } = loadFileDescriptorSetFromObject({ file })['etcdserverpb.KV'] as ServiceDefinition;
    const bytes = Put!.requestSerialize({ key: Buffer.from('a'), prev_kv: true });
    expect(PutRequest.decode(bytes)).toMatchObject({ key: 'a', prevKv: true });
  });

  test.each([
    [{ file_containing_symbol: 'raftpb.Message' }, 5],
    [{ file_by_filename: '../package.json' }, 5],
    [{ file_containing_extension: { containing_type: 'etcdserverpb.PutRequest' } }, 5],
    [{}, 3],
  ])('answers %j with the code %d', async (request, code) => {
    expect((await ask(request)).error_response.error_code).toBe(code);
  });

  test('ends a call whose request cannot be decoded', async () => {
    expect((await client.unary(method.path, Buffer.from('0aff', 'hex'))).code).toBe(13);
  });

  test('is an unknown service when it is turned off', async () => {
    const silent = await startTestMember({}, { reflection: false });
    const other = new H2Client(silent.endpoint);
    expect((await other.unary(method.path, Buffer.alloc(0))).code).toBe(12);
    other.close();
    await silent.stop();
  });

  test('lets grpcurl describe every service of keel server and put a key', needs('grpcurl'), async () => {
    await withCluster({ kind: 'keel', size: 1 }, async ({ endpoints: [endpoint] }) => {
      const grpcurl = async (flags: string[], ...words: string[]) =>
        (await run(findProgram('grpcurl')!, ['-plaintext', ...flags, endpoint!, ...words])).stdout;
      expect(await grpcurl([], 'list')).toContain('etcdserverpb.KV\n');
      expect(await grpcurl([], 'describe')).toContain('rpc RangeStream');
      expect(await grpcurl([], 'grpc.health.v1.Health/List')).toContain('SERVING');
      await grpcurl(['-d', '{"key":"YQ==","value":"Yg=="}'], 'etcdserverpb.KV/Put');
      expect(await grpcurl(['-d', '{"key":"YQ==","rangeEnd":"eg=="}'], 'etcdserverpb.KV/Range')).toContain('"Yg=="');
    });
  });
});

test('examples/grpc-js.mjs calls a member with grpc-js and proto/ alone', async () => {
  const { stdout } = await run(process.execPath, [join(REPO_ROOT, 'examples', 'grpc-js.mjs'), member.endpoint]);
  expect(stdout).toBe('greeting = hello\n');
});
