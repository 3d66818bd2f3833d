/** Tries what a restart would need. A running member hides broken settings, since it keeps its connections and its last good files. */
import { isDeepStrictEqual } from 'node:util';
import { prefetch } from '../../base/env/reread/file-reader.js';
import { TlsServer, tlsDefaults } from '../../base/env/tls/index.js';
import { hex } from '../../base/util/bytes/hex.js';
import type { Env } from '../../base/util/interfaces/env.js';
import { nullLogger } from '../../base/util/interfaces/log.js';
import { TopMember } from '../../base/wire/index.js';
import { makeTokens, parseTokenOptions } from '../auth/index.js';
import type { RestartFindings } from '../rpc/index.js';
import type { Member } from '../server/index.js';
import { inspect } from '../server/index.js';
import { checkBackup } from './backup-check.js';
import type { TlsOptions } from './listeners.js';
import { memoryBudgetOf } from './memory-budget.js';
import { PeerProbe } from './peer-probe.js';
import { checkedOptions, configuredLimitsOf } from './start-check.js';
import type { StartOptions } from './start-options.js';
import { withLegacyOptions } from './start-options.js';
import { checkTlsIsUsed } from './tls-check.js';

/** The settings that cannot be tried beside the running member, by their names in a configuration file. */
const UNTRIED: Readonly<Record<string, (options: StartOptions) => unknown>> = {
  name: ({ config }) => config?.name,
  'data-dir': ({ config }) => config?.dataDir,
  'wal-dir': ({ config }) => config?.walDir,
  'initial-advertise-peer-urls': ({ config }) => config?.advertisePeerUrls,
  'listen-peer-urls': (options) => options.listenPeerUrls,
  'listen-client-urls': (options) => options.listenClientUrls,
  'listen-client-http-urls': (options) => options.listenClientHttpUrls,
  'listen-metrics-urls': (options) => options.listenMetricsUrls,
  'client-transport-security': (options) => options.clientTls,
  'peer-transport-security': (options) => options.peerTls,
  'audit-log-path': (options) => options.auditLogPath,
};

/** @returns a function that runs the check. Calls that overlap share one run */
export function restartCheckOf(env: Env, member: Member, running: StartOptions): () => Promise<RestartFindings> {
  let pending: Promise<RestartFindings> | null = null;
  return () => {
    pending ??= checkRestart(env, member, running)
      .catch((err: Error) => ({ error: err.message }))
      .finally(() => (pending = null));
    return pending;
  };
}

/** @throws the error with which the next start would end */
async function checkRestart(env: Env, member: Member, running: StartOptions): Promise<RestartFindings> {
  const next = withLegacyOptions(checkedOptions((await running.rereadOptions?.()) ?? running));
  const { clientTls = {}, peerTls = {} } = next;
  const config = { ...member.config, ...next.config };
  checkTlsIsUsed(next);
  configuredLimitsOf(next);
  memoryBudgetOf(next.config?.memoryBudget);
  await checkBackup(nullLogger, config);
  const token = parseTokenOptions(config.authToken);
  if (typeof token !== 'string' && token.kind !== 'simple') await prefetch([token.publicKey, token.privateKey]);
  makeTokens(config.authToken, config.authTokenTtlMs, env);
  if (!inspect(env.disk, config).hasLog) throw new Error(`the data directory ${config.dataDir} has no log`);
  if (next.config?.forceNewCluster && !running.config?.forceNewCluster)
    throw new Error('force-new-cluster is set, and would remove all other members');
  await mustLoad('client', clientTls);
  await mustLoad('peer', peerTls);
  return {
    unreachable: await unreachablePeers(member, peerTls),
    untried: Object.entries(UNTRIED).flatMap(([name, of]) => (isDeepStrictEqual(of(running), of(next)) ? [] : name)),
  };
}

/** @throws TlsError */
async function mustLoad(side: 'client' | 'peer', options: TlsOptions): Promise<void> {
  const tls = { ...tlsDefaults, ...options };
  const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, crlFile } = tls;
  await prefetch([certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, crlFile]);
  if (certFile !== '') new TlsServer(tls, { side, protocols: [], log: nullLogger }).close();
}

async function unreachablePeers(member: Member, tls: TlsOptions): Promise<TopMember[]> {
  const probe = await PeerProbe.open([], tls, member.config.dataDir);
  const errorAt = (urls: readonly string[]): Promise<string> =>
    probe.clusterIdAt(urls).then(
      (id) => (id === member.clusterId ? '' : `${urls} belongs to the cluster ${hex(id)}`),
      (err: Error) => err.message,
    );
  const peers = member.members().filter(({ id }) => id !== member.memberId);
  const results = await Promise.all(
    peers.map(async ({ id, name, peerUrls }) => TopMember.make({ id, name, error: await errorAt(peerUrls) })),
  );
  await probe.close();
  return results.filter(({ error }) => error !== '');
}
