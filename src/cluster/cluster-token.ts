/** The IDs of a cluster are hashes of its peer URLs and its token. With etcd's default token, all clones of a project would share them. */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../base/util/files/durable-file.js';
import type { ClusterConfig } from './cluster-config.js';

export function tokenFilePath(dataDir: string): string {
  return join(dataDir, 'cluster.token');
}

/**
 * Draws the token of a new cluster, and stores it, because an interrupted first start must be repeated with the same token.
 * @returns null if the user gives a token, or if an earlier release has founded the cluster with the default one
 */
export function ownToken({ dataDir, members }: ClusterConfig, isNew: boolean): string | null {
  const isGiven =
    members.some(({ flags }) => flags['initial-cluster-token'] !== undefined) ||
    Boolean(process.env.ETCD_INITIAL_CLUSTER_TOKEN || process.env.KEEL_INITIAL_CLUSTER_TOKEN);
  if (isGiven) return null;
  const path = tokenFilePath(dataDir);
  if (isNew) writeDurably(path, `${randomUUID()}\n`);
  return existsSync(path) ? readFileSync(path, 'utf8').trim() : null;
}
