import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { shellWord } from '../../base/util/text/shell-word.js';
import type { ClusterConfig } from '../../cluster/index.js';
import { ClusterConfigError, hasData, readRunFile } from '../../cluster/index.js';
import { clientFlagsOf, STORE_PKI, storePki } from './kube/kube-store.js';

export interface SecuredCluster {
  readonly config: ClusterConfig;
  /** Flags with which `keel kube` connects to it. */
  readonly kubeFlags: readonly string[];
  /** Line that tells how etcdctl connects. */
  readonly note: string;
}

/**
 * Turns on TLS with client certificates on all ports. The certificates are in the data folder, so only its readers get
 * in.
 * @throws ClusterConfigError if the members were created without TLS
 */
export function secured(config: ClusterConfig): SecuredCluster {
  const { dataDir, members } = config;
  const old = members.find(hasData);
  if (old !== undefined && !existsSync(join(dataDir, STORE_PKI))) {
    throw new ClusterConfigError(
      `--tls: ${old.dataDir} belongs to a cluster that began without TLS; begin a new one with another "dataDir"`,
    );
  }
  const { ca, server, client } = storePki(
    dataDir,
    members.flatMap(({ clientUrls, peerUrls }) => [...clientUrls, ...peerUrls]),
  );
  const tlsFlags = clientFlagsOf({ ca, server, client });
  const flags = Object.fromEntries(
    ['', 'peer-'].flatMap((side) => [
      [`${side}cert-file`, server.cert],
      [`${side}key-file`, server.key],
      [`${side}trusted-ca-file`, ca],
      [`${side}client-cert-auth`, 'true'],
    ]),
  );
  const https = (urls: readonly string[]): string[] => urls.map((url) => url.replace(/^http:/, 'https:'));
  const endpoints = https(members.flatMap(({ clientUrls }) => clientUrls));
  return {
    config: {
      ...config,
      members: members.map((member) => ({
        ...member,
        clientUrls: https(member.clientUrls),
        peerUrls: https(member.peerUrls),
        flags: { ...flags, ...member.flags },
      })),
      tls: { ca: readFileSync(ca), cert: readFileSync(client.cert), key: readFileSync(client.key) },
      tlsFlags,
    },
    kubeFlags: [`--etcd-cafile=${ca}`, `--etcd-certfile=${client.cert}`, `--etcd-keyfile=${client.key}`],
    note: `clients need a certificate: etcdctl --endpoints ${shellWord(endpoints.join())} ${tlsFlags}`,
  };
}

/** Gives the members of a changed file the TLS of the running cluster. Its certificate stays valid for the members that run. */
export function securedAs(running: ClusterConfig, file: ClusterConfig): ClusterConfig {
  const { members } = secured({ ...running, members: [...running.members, ...file.members] }).config;
  return { ...file, members: members.slice(running.members.length) };
}

/**
 * Certificates that a failed start leaves behind would turn TLS on at the next start. Call this before `secured`.
 * @returns a function that removes the certificates made since this call, unless a member has data or a cluster runs
 */
export function certificateRemover({ dataDir, members }: ClusterConfig): () => Promise<void> {
  const dir = join(dataDir, STORE_PKI);
  const pathsNow = (): string[] => {
    const files = existsSync(dir) ? readdirSync(dir).map((name) => join(dir, name)) : [];
    return [...files, dir, dirname(dir)].filter(existsSync);
  };
  const before = pathsNow();
  return async () => {
    // A cluster that was started at the same moment uses the same certificates.
    const mayRun = (await readRunFile(dataDir).catch(() => 'unknown')) !== null;
    if (mayRun || members.some(hasData)) return;
    for (const path of pathsNow()) if (!before.includes(path)) rmSync(path, { recursive: true, force: true });
  };
}
