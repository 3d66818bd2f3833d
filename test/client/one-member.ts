import { afterAll, afterEach, beforeAll } from 'vitest';
import type { KeelClientOptions, Namespace } from '../../src/client/index.js';
import { KeelClient } from '../../src/client/index.js';
import type { StoreKind } from '../support/programs/binaries.js';
import { Cluster } from '../support/servers/cluster.js';
import { FaultyLine } from './faulty-line.js';

/** Runs a member for the tests of a suite. Clients are closed after each test. */
export function oneMember(kind: StoreKind) {
  let cluster: Cluster;
  const clients: KeelClient[] = [];
  beforeAll(async () => {
    cluster = await Cluster.start({ kind, size: 1 });
  });
  afterEach(() => Promise.all(clients.splice(0).map((client) => client.close())));
  afterAll(() => cluster?.dispose());
  const connect = (options: Partial<KeelClientOptions> = {}): KeelClient => {
    const client = new KeelClient({ endpoints: cluster.endpoints, ...options });
    clients.push(client);
    return client;
  };
  const connectFaulty = (): [KeelClient, FaultyLine] => {
    const dialer = new FaultyLine();
    return [connect({ dialer }), dialer];
  };
  return { cluster: () => cluster, connect, connectFaulty };
}

export async function keysOf(client: Namespace, prefix = ''): Promise<string[]> {
  return (await client.get(prefix, { prefix: true })).kvs.map(({ key }) => `${key}`);
}

export async function compactAll(client: KeelClient): Promise<void> {
  await client.put('filler', '');
  await client.compact((await client.put('filler', '')).header.revision);
}

/** Resolves to the code with which a promise rejects, or to 'resolved'. */
export function codeOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'resolved',
    (err) => err.code,
  );
}
