/**
 * The only edits that `keel init` makes in an existing keel.yaml or unit: it adds the settings that Keel 0.5.0 did not write, and it
 * replaces a former host or backup key. The operator may have changed the folder's copy and the machine's copy in different ways. So
 * each edit has two forms, of which the second is for install.sh, and a test holds them equal.
 */
import { isLoopback } from '../../base/util/net/addresses.js';
import type { Backup, Member } from './cluster.js';
import { bracketed } from './cluster.js';
import { listenHost, MEMBERSHIP_SETTINGS, metricsHost } from './member-config.js';

/** `line` and `from` are regular expressions that JavaScript and `sed -E` read alike. */
interface Substitution {
  readonly line: string;
  readonly from: string;
  readonly to: string;
}

export function lacksMembersFile(config: string): boolean {
  return /^initial-cluster:/m.test(config) && !/^members-file:/m.test(config);
}

export function withMembersFile(config: string): string {
  if (!lacksMembersFile(config)) return config;
  // A new cluster needs all listed members, and one with the state `existing` would never take part.
  return `${config.replace(/^initial-cluster-state:.*\n?/gm, '')}\n${MEMBERSHIP_SETTINGS}`;
}

export function withCurrentHost(config: string, member: Member): string {
  if (new RegExp(advertising(member.host), 'm').test(config)) return config;
  let edited = config;
  for (const { line, from, to } of substitutions(member)) {
    edited = edited.replace(new RegExp(`${line}.*`, 'gm'), (text) => text.replace(new RegExp(from, 'g'), to));
  }
  return edited;
}

/** Other keys that the operator has listed beside the former one stay. */
export function withCurrentKey(config: string, backup: Backup | undefined): string {
  if (backup?.formerKeys === undefined) return config;
  const { encryptTo, formerKeys } = backup;
  return config.replace(/^backup-encrypt-to:.*/gm, (line) =>
    line.includes(encryptTo) ? line : line.replace(new RegExp(formerKeys.join('|')), encryptTo),
  );
}

const STOP_COMMENT =
  '# With members-file, a member goes on voting for up to 3 minutes if the others would lose their quorum without it.';
export const STOP_TIMEOUT = `${STOP_COMMENT}\nTimeoutStopSec=240`;

/** Keel 0.5.0 wrote 30 seconds. In a later unit, which has the comment, that value is the operator's choice. */
export function withStopTimeout(unit: string): string {
  return unit.includes(STOP_COMMENT) ? unit : unit.replace(/^TimeoutStopSec=30$/gm, STOP_TIMEOUT);
}

/** Returns shell functions that print the file `$1` as the functions above return it. */
export function editsInShell(member: Member, backup: Backup | undefined): string {
  const replaceKey =
    backup?.formerKeys &&
    `sed -E '/^backup-encrypt-to:/ { /${backup.encryptTo}/! s/${backup.formerKeys.join('|')}/${backup.encryptTo}/; }'`;
  const expressions = substitutions(member).map(({ line, from, to }) => `-e '/${line}/ s#${from}#${to}#g'`);
  const replaceHosts = `if grep -Eq '${advertising(member.host)}' "$1"; then cat "$1"; return; fi
  ${['sed -E', ...expressions].join(' \\\n    ')} "$1"`;
  return `with_members_file() {
  if ! grep -q '^initial-cluster:' "$1" || grep -q '^members-file:' "$1"; then cat "$1"; return; fi
  sed '/^initial-cluster-state:/d' "$1"
  cat <<'END'

${MEMBERSHIP_SETTINGS}END
}
with_current_host() {
  ${expressions.length === 0 ? 'cat "$1"' : replaceHosts}
}
with_current_key() {
  ${replaceKey ?? 'cat'} "$1"
}
with_stop_timeout() {
  if grep -qF '${STOP_COMMENT}' "$1"; then cat "$1"; return; fi
  sed 's/^TimeoutStopSec=30$/${STOP_TIMEOUT.replace('\n', '\\\n')}/' "$1"
}
`;
}

function substitutions({ host, formerHosts = [] }: Member): Substitution[] {
  return formerHosts.flatMap((former) => {
    const from = inUrl(former);
    const forMetrics = isLoopback(former) ? metricsHost(host) : listenHost(host);
    return [
      { line: '^(advertise-client|initial-advertise-peer)-urls:', from, to: `//${bracketed(host)}:` },
      { line: '^listen-(client|client-http|peer)-urls:', from, to: `//${listenHost(host)}:` },
      { line: '^listen-metrics-urls:', from, to: `//${forMetrics}:` },
    ];
  });
}

/** Matches a file that has been edited already. If a former host is in such a file, the operator wants it there. */
function advertising(host: string): string {
  return `^initial-advertise-peer-urls:.*${inUrl(host)}`;
}

function inUrl(host: string): string {
  return `//${bracketed(host).replace(/[.[]/g, '\\$&')}:`;
}
