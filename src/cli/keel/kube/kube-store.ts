import { join } from 'node:path';
import type { JsonLogger } from '../../../base/env/logs/json-logger.js';
import { makeFolderDurably } from '../../../base/util/files/durable-file.js';
import { shellWord } from '../../../base/util/text/shell-word.js';
import type { MemberConfig, RunningMember } from '../../../index.js';
import { startMember } from '../../../index.js';
import type { StorePki } from '../../../kube/app/index.js';
import { KubeConfigError, openStorePki } from '../../../kube/app/index.js';

/** Folder of the store's certificates, relative to its data folder. */
export const STORE_PKI = join('pki', 'etcd');

export interface EmbeddedStore {
  readonly member: RunningMember;
  /** Lines for the user: where etcd clients reach the member, and how it is protected. */
  readonly notes: readonly string[];
}

/**
 * Starts a single-member cluster inside this process, used without a socket.
 * @param url where it serves etcd clients too; '' for nowhere
 */
export async function startEmbeddedStore(
  dataDir: string,
  url: string,
  backup: Partial<MemberConfig>,
  log: JsonLogger,
): Promise<EmbeddedStore> {
  const dir = join(dataDir, 'etcd');
  makeFolderDurably(dir);
  const pki = /^https:/.test(url) ? storePki(dataDir, [url]) : null;
  const member = await startMember({
    config: { ...backup, name: 'kube', dataDir: dir },
    listenPeerUrls: [],
    listenClientUrls: url === '' ? [] : [url],
    ...(pki === null
      ? {}
      : {
          clientTls: {
            certFile: pki.server.cert,
            keyFile: pki.server.key,
            trustedCaFile: pki.ca,
            clientCertAuth: true,
          },
        }),
    logger: log,
  });
  await member.ready;
  return { member, notes: member.clientUrls.map((bound) => noteOf(bound, pki)) };
}

/**
 * Opens or creates the store's certificates in `dataDir`, valid for these URLs.
 * @throws KubeConfigError for an invalid URL
 */
export function storePki(dataDir: string, urls: readonly string[]): StorePki {
  const hosts = urls.map((url) => {
    if (!URL.canParse(url)) throw new KubeConfigError(`${JSON.stringify(url)} is not a URL`);
    return new URL(url).hostname.replace(/^\[|\]$/g, '');
  });
  return openStorePki({
    dir: join(dataDir, STORE_PKI),
    hosts: [...new Set(['localhost', '127.0.0.1', '::1', ...hosts])],
    now: Date.now(),
  });
}

/** Returns the flags with which etcdctl gets in, quoted for a shell. */
export function clientFlagsOf({ ca, client }: StorePki): string {
  return `--cacert ${shellWord(ca)} --cert ${shellWord(client.cert)} --key ${shellWord(client.key)}`;
}

function noteOf(url: string, pki: StorePki | null): string {
  if (pki !== null) {
    return `the store is at ${url}: etcdctl --endpoints ${shellWord(url)} ${clientFlagsOf(pki)}`;
  }
  if (url.startsWith('unix'))
    return `the store is at ${url}: every user who may open the socket can read and change everything, Secrets included`;
  return `the store is at ${url}: every client can read and change everything, Secrets included; use https:// to require a certificate`;
}
