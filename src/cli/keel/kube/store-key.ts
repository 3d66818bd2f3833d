/**
 * The key that guards the Kubernetes objects of a local cluster without TLS, whose ports every user of the machine reaches.
 * It covers all resources, not Secrets alone: whoever could write a role binding or a pod into the store would get the Secrets from the API.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeFolderDurably, writeDurably } from '../../../base/util/files/durable-file.js';
import type { KeyValue } from '../../../client/index.js';
import { Compare, KeelClient, Op, prefixEnd } from '../../../client/index.js';
import { DEFAULT_PREFIX, decodeStored, parseEncryptionConfig } from '../../../kube/apiserver/registry/index.js';
import { readAll } from '../../../kube/apiserver/registry/range-reader.js';
import type { KubeOptions } from '../../../kube/app/index.js';

type Place = Pick<KubeOptions, 'dataDir' | 'endpoints' | 'prefix' | 'storeAuth'>;

/** The file has this provider while objects are left to encrypt, so that a start goes on where an interrupted one has stopped. */
const IDENTITY = '      - identity: {}\n';
const READS_PLAIN = /^ *- identity: \{\}\s*?(?:\n|$)/m;
/** The members may still be electing a leader. */
const STORE_WAIT_MS = 20_000;
/** More would wait for each other, and the members would log each one as slow. */
const WRITES_AT_ONCE = 8;

function keyPath(dataDir: string): string {
  return join(dataDir, 'pki', 'encryption.yaml');
}

/** @returns the key as an EncryptionConfiguration, if the data directory has one */
export function storeKeyIn(dataDir: string): string | undefined {
  return existsSync(keyPath(dataDir)) ? readFileSync(keyPath(dataDir), 'utf8') : undefined;
}

/**
 * Creates the key unless it exists, and encrypts the objects that earlier starts have stored. Later starts take no plain object.
 * @throws Error if the store has objects that this data directory cannot account for
 */
export async function ensureStoreKey({ dataDir, endpoints, prefix = DEFAULT_PREFIX, storeAuth }: Place): Promise<void> {
  const path = keyPath(dataDir);
  let config = storeKeyIn(dataDir);
  if (config !== undefined && !READS_PLAIN.test(config)) return;
  const client = new KeelClient({ endpoints, requestTimeoutMs: STORE_WAIT_MS, ...(storeAuth && { auth: storeAuth }) });
  const read = async () => (await readAll(client, { start: `${prefix}/`, end: prefixEnd(`${prefix}/`) }, 0)).kvs;
  try {
    const stored = await read();
    let plain = stored.filter(isPlainObject);
    if (config === undefined) {
      mustBeOwn(stored, path, prefix);
      config = newConfig() + IDENTITY;
      makeFolderDurably(dirname(path));
      if (plain.length > 0) writeDurably(path, config);
    }
    config = config.replace(READS_PLAIN, '');
    for (; plain.length > 0; plain = (await read()).filter(isPlainObject)) await encrypt(client, plain, config);
    writeDurably(path, config);
  } finally {
    await client.close();
  }
}

function newConfig(): string {
  return `# The Kubernetes objects in the store, in its snapshots and in its backups cannot be read without this key.
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: ["*.*"]
    providers:
      - aesgcm:
          keys:
            - name: local
              secret: "${randomBytes(32).toString('base64')}"
`;
}

function mustBeOwn(stored: readonly KeyValue[], path: string, prefix: string): void {
  const afresh = `To start without the stored objects, delete the prefix ${prefix}/ with keelctl`;
  const encrypted = stored.find(({ value }) => value.toString('latin1', 0, 8) === 'k8s:enc:');
  if (encrypted !== undefined) {
    throw new Error(
      `${encrypted.key} is encrypted, and ${path} is missing. Put that file back, or name yours in --encryption-provider-config. ${afresh}`,
    );
  }
  // Another user may have written a role binding before the first start.
  const foreign = existsSync(dirname(path)) ? undefined : stored.find(isPlainObject);
  if (foreign !== undefined) {
    throw new Error(
      `${foreign.key} was not written by a server of this data directory. If you trust the stored objects, create the directory ${dirname(path)}. ${afresh}`,
    );
  }
}

function isPlainObject({ value }: KeyValue): boolean {
  try {
    decodeStored(value, 0);
    return true;
  } catch {
    return false;
  }
}

/** Leaves out an object that has changed since it was read. Events keep their leases. */
async function encrypt(client: KeelClient, plain: readonly KeyValue[], config: string): Promise<void> {
  const encryption = parseEncryptionConfig(config)('', 'secrets');
  const write = ({ key, value, modRevision }: KeyValue) =>
    client.txn({
      compare: [Compare.modRevision(key, '=', modRevision)],
      success: [Op.put(key, encryption.encrypt(value, String(key)), { ignoreLease: true })],
    });
  for (let i = 0; i < plain.length; i += WRITES_AT_ONCE)
    await Promise.all(plain.slice(i, i + WRITES_AT_ONCE).map(write));
}
