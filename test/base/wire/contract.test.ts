import { readFileSync } from 'node:fs';
import protobuf from 'protobufjs';
import { describe, expect, test } from 'vitest';
import type { AnyCodec, NamedField } from '../../../src/base/wire/index.js';
import { RPCS } from '../../../src/base/wire/index.js';
import { root } from '../../support/clients/etcd-proto.js';
import { codecs, typeOf } from './oracle.js';

const PROTO_TYPE: Record<string, string> = {
  key: 'bytes',
  text: 'bytes',
  bytes: 'bytes',
  string: 'string',
  int: 'int64',
  wide: 'int64',
  id: 'int64',
  uint: 'uint64',
  uid: 'uint64',
  bool: 'bool',
  uint32: 'uint32',
};

describe('the field tables match proto/', () => {
  test.each(codecs.map((c): [string, AnyCodec] => [c.name, c]))('for %s', (_, codec) => {
    const type = typeOf(codec);
    if (type === null) return expect(codec.name).toBe('grpc.health.v1.HealthListResponse.StatusesEntry');
    expect(codec.fields.map(describeOurs)).toEqual(
      type.fieldsArray
        .slice()
        .sort((a, b) => a.id - b.id)
        .map(describeTheirs),
    );
  });

  test('for every message except the one that is spliced by hand', () => {
    const ours = new Set(codecs.map((c) => c.name));
    const missing = messagesOf(root).filter((name) => !ours.has(name));
    expect(missing).toEqual(['etcdserverpb.InternalRaftRequest']);
  });

  function describeOurs(f: NamedField): string {
    const type = f.message?.().name ?? (f.enums ? `enum ${names(f.enums)}` : PROTO_TYPE[f.kind]);
    return `${f.repeated ? 'repeated ' : ''}${type} ${f.proto} = ${f.number}${f.oneof ? ' in oneof' : ''}`;
  }

  function describeTheirs(f: protobuf.Field): string {
    const resolved = f.resolvedType;
    let type = f.type;
    if (f instanceof protobuf.MapField) {
      return `repeated ${f.parent?.fullName.slice(1)}.StatusesEntry ${f.name} = ${f.id}`;
    }
    if (resolved instanceof protobuf.Enum) type = `enum ${names(resolved.values)}`;
    else if (resolved) type = resolved.fullName.slice(1);
    return `${f.repeated ? 'repeated ' : ''}${type} ${f.name} = ${f.id}${f.partOf ? ' in oneof' : ''}`;
  }

  /** Compares names where the gateway shows them. Those of raftpb may differ in case. */
  function names(values: Readonly<Record<string, number>>): string {
    return Object.entries(values)
      .map(([name, n]) => `${/[a-z]/.test(name) || RAFT.has(name) ? '*' : name}=${n}`)
      .join();
  }
});

const RAFT = new Set(
  codecs
    .filter((c) => c.name.startsWith('raftpb.'))
    .flatMap((c) => c.fields)
    .flatMap((f) => Object.keys(f.enums ?? {})),
);

function messagesOf(ns: protobuf.NamespaceBase): string[] {
  const out: string[] = [];
  for (const it of ns.nestedArray) {
    if (it instanceof protobuf.Type) out.push(it.fullName.slice(1));
    if (it instanceof protobuf.Namespace) out.push(...messagesOf(it));
  }
  return out;
}

describe("proto/ matches a second description of etcd's API", () => {
  const source = readFileSync(new URL('../../testdata/etcd-api.proto', import.meta.url), 'utf8');
  const second = protobuf.parse(source, { keepCase: true }).root;

  function describeField(f: protobuf.Field): string {
    const type = f.resolvedType instanceof protobuf.Enum ? 'int32' : f.type.split('.').at(-1);
    return `${f.repeated ? 'repeated ' : ''}${type} ${f.name} = ${f.id}${f.partOf ? ' in oneof' : ''}`;
  }

  test.each(messagesOf(second))('for %s', (name) => {
    const ours = root.lookupType(`${['KeyValue', 'Event'].includes(name) ? 'mvccpb' : 'etcdserverpb'}.${name}`);
    const expected = second.lookupType(name).fieldsArray.map(describeField);
    expect(ours.fieldsArray.map(describeField)).toEqual(expect.arrayContaining(expected));
  });
});

describe('the service table matches proto/', () => {
  const described: string[] = [];
  const visit = (ns: protobuf.NamespaceBase): void => {
    for (const it of ns.nestedArray) {
      if (it instanceof protobuf.Service) {
        for (const m of it.methodsArray) {
          m.resolve();
          const [req, res] = [m.resolvedRequestType, m.resolvedResponseType].map((t) => t?.fullName.slice(1));
          const stream = (b: boolean | undefined) => (b ? 'stream ' : '');
          described.push(
            `/${it.fullName.slice(1)}/${m.name} ${stream(m.requestStream)}${req} ${stream(m.responseStream)}${res}`,
          );
        }
      } else if (it instanceof protobuf.Namespace) visit(it);
    }
  };
  visit(root);

  test('for every rpc and its messages', () => {
    const ours = RPCS.map((rpc) => {
      const [up, down] = [rpc.clientStreaming ? 'stream ' : '', rpc.serverStreaming ? 'stream ' : ''];
      return `${rpc.path} ${up}${rpc.request.name} ${down}${rpc.response.name}`;
    });
    expect(ours.sort()).toEqual(described.sort());
    expect(ours).toHaveLength(59);
  });

  test('and has unique paths, by which rpcs are found', () => {
    expect(new Set(RPCS.map(({ path }) => path)).size).toBe(RPCS.length);
    const paths = RPCS.flatMap((rpc) => rpc.gateway);
    expect(new Set(paths).size).toBe(paths.length);
  });
});
