/** A member's keel.yaml. */

import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { isLoopback } from '../../base/util/net/addresses.js';
import { parseYaml } from '../config/config-yaml.js';
import { FALLBACK_RETENTION } from '../config/fallback-retention.js';
import type { Cluster, Member } from './cluster.js';
import { bracketed, CLIENT_PORT, clientUrl, METRICS_PORT, PEER_PORT, peerUrl } from './cluster.js';
import type { Folder } from './folder.js';

/** In quotes, a name such as `no` or `1e3` stays text. */
const quoted = JSON.stringify;

export const MEMBERSHIP_SETTINGS = `# The cluster adds and removes members until it matches this list, which takes the place of initial-cluster.
members-file: /etc/keel/members
# A new cluster starts with authentication on. Later, "keelctl user passwd root" changes the password.
initial-root-password-file: /etc/keel/root.hash
`;

/** A listen URL needs an IP address, so a member with a DNS name listens on 0.0.0.0. */
export function listenHost(host: string): string {
  return isIP(host) !== 0 || isLoopback(host) ? bracketed(host) : '0.0.0.0';
}

export function metricsHost(host: string): string {
  return isLoopback(host) ? bracketed(host) : '127.0.0.1';
}

/** A new member of a cluster that an earlier release wrote compacts as the other members do. */
function compactionSettings(folder: Folder, { members, removed }: Cluster): string {
  const configs = [...members, ...removed].map(({ name }) => folder.configOf(name)).filter(Boolean);
  if (configs.length > 0 && !configs.some((config) => textIn(config, 'adaptive-compaction'))) {
    return '# Old revisions are kept for this long.\nauto-compaction-retention: 1h';
  }
  return `# Old revisions are kept for an hour, or for less if they would fill the quota.
adaptive-compaction: true
# ${FALLBACK_RETENTION} applies only if adaptive-compaction is off. Any other value, even 1h, replaces adaptive-compaction with that fixed retention.
auto-compaction-retention: ${FALLBACK_RETENTION}`;
}

export function memberConfig(folder: Folder, cluster: Cluster, member: Member): string {
  const { name, host } = member;
  return `# The member ${name}. "keel server --help" lists all settings. After a change, run "systemctl restart keel".
name: ${quoted(name)}
data-dir: /var/lib/keel/data

# Where clients and members reach this machine. Behind NAT, listen on 0.0.0.0.
advertise-client-urls: ${quoted(clientUrl(member))}
initial-advertise-peer-urls: ${quoted(peerUrl(member))}
listen-client-urls: "https://${listenHost(host)}:${CLIENT_PORT}"
listen-peer-urls: "https://${listenHost(host)}:${PEER_PORT}"
# This port serves /metrics, /livez and /readyz without a certificate.
listen-metrics-urls: "http://${metricsHost(host)}:${METRICS_PORT}"

${MEMBERSHIP_SETTINGS}initial-cluster-token: ${quoted(cluster.token)}

# Each port has its own CA, so a client's certificate does not open the peer port.
client-transport-security:
  cert-file: /etc/keel/server.crt
  key-file: /etc/keel/server.key
  trusted-ca-file: /etc/keel/ca.crt
  client-cert-auth: true
peer-transport-security:
  cert-file: /etc/keel/peer.crt
  key-file: /etc/keel/peer.key
  trusted-ca-file: /etc/keel/peer-ca.crt
  client-cert-auth: true

${compactionSettings(folder, cluster)}
# A new member joins as a learner, and is promoted to a voter when it has caught up.
auto-promote: true
# The database may grow to 2GiB, unless you raise this on all members. The memory budget is the MemoryMax of keel.service.
#quota-backend-bytes: 8GiB
${commonSettings(cluster)
  .map(({ comment, lines }) => `\n# ${comment}\n${lines.join('\n')}\n`)
  .join('')}`;
}

interface Settings {
  readonly comment: string;
  readonly lines: readonly string[];
}

/** The settings that a later run can make necessary, and that all members must have then. */
export function commonSettings({ members, backup }: Cluster): Settings[] {
  const settings: Settings[] = [];
  const families = members.map(({ host }) => isIP(host));
  if (families.includes(4) && families.includes(6)) {
    settings.push({
      comment: 'Between IPv4 and IPv6, a member connects from an address that its certificate does not name.',
      lines: ['peer-skip-client-san-verification: true'],
    });
  }
  if (backup !== undefined) {
    settings.push({
      comment: "Only the operator's backup.key can read the backup.",
      lines: [`backup-url: ${quoted(backup.url)}`, `backup-encrypt-to: ${backup.encryptTo}`],
    });
  }
  return settings;
}

/** Returns the peer URLs in a member's configuration file, where the operator may have chosen another port or network. */
export function peerUrlsIn(config: string, member: Member): string[] {
  const urls = listIn(config, 'initial-advertise-peer-urls');
  return urls.length > 0 ? urls : [peerUrl(member)];
}

export function textIn(config: string, key: string): string | undefined {
  return String(settingsIn(config)[key] ?? '') || undefined;
}

/** Returns the items of a setting that is a list with commas. */
export function listIn(config: string, key: string): string[] {
  return textIn(config, key)?.match(/[^\s,]+/g) ?? [];
}

/** Lists the keys that have other values in two configuration files. Text that is not valid YAML has no keys. */
export function differingKeys(one: string, other: string): string[] {
  const ones = settingsIn(one);
  const others = settingsIn(other);
  return Object.keys({ ...ones, ...others }).filter((key) => !isDeepStrictEqual(ones[key], others[key]));
}

/** Whether a configuration file has the setting of this line, in any spelling, or as one item of a list. */
export function hasSetting(text: string, line: string): boolean {
  const settings = settingsIn(text);
  return Object.entries(settingsIn(line)).every(
    ([key, value]) => settings[key] === value || listIn(text, key).includes(String(value)),
  );
}

function settingsIn(text: string): Record<string, unknown> {
  try {
    const settings = parseYaml(text).value;
    return typeof settings === 'object' ? { ...settings } : {};
  } catch {
    // The member reports the mistake when it starts.
    return {};
  }
}
