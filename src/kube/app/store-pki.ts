/** Certificates for a store that requires them of its clients. File names are those of kubeadm's `etcd/`. */
import { join } from 'node:path';
import { makeFolderDurably } from '../../base/util/files/durable-file.js';
import type { PkiOptions } from './pki.js';
import { loadOrCreateCertificate, validity } from './pki.js';

/** Paths of PEM files. */
export interface StorePki {
  readonly ca: string;
  /** Certificate of members, for clients and for each other. */
  readonly server: KeyFiles;
  /** Certificate of the API server, and of anyone who may read the folder. Named `root`, for a store with users. */
  readonly client: KeyFiles;
}

export interface KeyFiles {
  readonly cert: string;
  readonly key: string;
}

/**
 * Creates the files once and renews them at a start. Only their owner can read them.
 * @throws errors of the file system
 */
export function openStorePki(options: PkiOptions): StorePki {
  const { dir, now, hosts } = options;
  makeFolderDurably(dir);
  const ca = loadOrCreateCertificate(options, 'ca', { commonName: 'etcd-ca', isCa: true, ...validity(now, 'ca') });
  const leaf = { issuer: ca, ...validity(now, 'leaf') };
  loadOrCreateCertificate(options, 'server', { ...leaf, commonName: 'keel', hosts, usages: ['server', 'client'] });
  loadOrCreateCertificate(options, 'client', { ...leaf, commonName: 'root', usages: ['client'] });
  const files = (name: string): KeyFiles => ({ cert: join(dir, `${name}.crt`), key: join(dir, `${name}.key`) });
  return { ca: files('ca').cert, server: files('server'), client: files('client') };
}
