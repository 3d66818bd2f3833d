import { findSrvUrls } from '../../base/dns/srv.js';
import type { Env } from '../../base/util/interfaces/env.js';
import type { MemberConfig } from '../server/index.js';
import { ConfigError, findSameUrls } from '../server/index.js';

/**
 * Builds the initial cluster from the SRV records `_etcd-server-ssl._tcp.<domain>` and `_etcd-server._tcp.<domain>`. Only this member
 * gets a name. A target that does not resolve is included too. etcd skips such a target, and so its members may form different clusters.
 * @throws ConfigError
 */
export async function discoverCluster(
  env: Env,
  { name, advertisePeerUrls }: MemberConfig,
  domain: string,
  suffix: string,
): Promise<MemberConfig['initialCluster']> {
  const urls = await findSrvUrls('etcd-server', suffix, domain).catch((err: Error) => {
    throw new ConfigError(`error querying DNS SRV records for --discovery-srv=${domain}: ${err.message}`);
  });
  env.log.info('got bootstrap from DNS for etcd-server', { 'discovery-srv': domain, 'found-cluster': urls });
  const lists = urls.map((url) => [url]);
  const own = await new Promise<number>((resolve) => findSameUrls(env.net, advertisePeerUrls, lists, resolve, env));
  if (own < 0) {
    throw new ConfigError(
      `cannot find local etcd member "${name}" in SRV records; --initial-advertise-peer-urls must be one of ${urls.join(', ')}`,
    );
  }
  return lists.map((peerUrls, i) => ({ name: i === own ? name : '', peerUrls }));
}
