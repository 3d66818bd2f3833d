import type { Cluster } from '../cluster.js';
import { ctl } from './etcdctl.js';

/** Names and passwords of the users of a cluster with the option `users`. */
export const ROOT = 'root:secret';
export const APP = 'app:secret';

/** Adds both users and enables authentication. The cluster's own calls are root's from then on. */
export async function addUsers(cluster: Cluster): Promise<void> {
  await ctl(cluster, 'user', 'add', ROOT);
  await ctl(cluster, 'user', 'grant-role', 'root', 'root');
  await ctl(cluster, 'role', 'add', 'app');
  await ctl(cluster, 'role', 'grant-permission', 'app', 'readwrite', cluster.options.appPrefix ?? '', '--prefix');
  await ctl(cluster, 'user', 'add', APP);
  await ctl(cluster, 'user', 'grant-role', 'app', 'app');
  await ctl(cluster, 'auth', 'enable');
  cluster.user = ROOT;
}
