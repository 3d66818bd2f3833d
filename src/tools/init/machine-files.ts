/** The files that put a member on a machine with systemd. */

import { shellWord } from '../../base/util/text/shell-word.js';
import type { Cluster, Member } from './cluster.js';
import { editsInShell, STOP_TIMEOUT } from './config-edits.js';
import type { Folder } from './folder.js';
import { guardsInShell } from './install-guards.js';
import { backupPathOf } from './names.js';

/** deploy/systemd/keel.service has the same settings except the memory limit, and a test holds the two together. */
export const UNIT = `# Change this unit with "systemctl edit keel".
[Unit]
Description=Keel
After=network-online.target
Wants=network-online.target

[Service]
Type=notify
# Node cannot send to systemd's socket, so a child process reports that the member is ready.
NotifyAccess=all
User=keel
StateDirectory=keel
StateDirectoryMode=0700
ExecStart=/usr/local/bin/keel server --config-file /etc/keel/keel.yaml
# A member that was removed from its cluster exits with status 0, and is not restarted.
Restart=on-failure
RestartSec=2
# A member is ready once a majority runs, however long that takes.
TimeoutStartSec=0
${STOP_TIMEOUT}
LimitNOFILE=65536
# The member sizes its caches and buffers from this limit. Lower it if other programs share the machine.
MemoryMax=75%
# Do not add MemoryDenyWriteExecute: Node compiles code while it runs, and crashes under it.
NoNewPrivileges=true
PrivateTmp=true
ProtectHome=true
ProtectSystem=strict

[Install]
WantedBy=multi-user.target
`;

export const S3_VARIABLES = `# How this member reaches S3. Leave out what the machine's role provides.
#AWS_ACCESS_KEY_ID=
#AWS_SECRET_ACCESS_KEY=
#AWS_REGION=
#AWS_ENDPOINT_URL=
`;

/** Returns the drop-in of the unit that lets a member reach its backup. It is a file of its own, since a backup can be added later. */
export function backupDropIn(url: string): string {
  const head = '# Lets keel.service reach the backup. keel init and install.sh replace this file.\n';
  const path = backupPathOf(url);
  if (path === null) return `${head}[Service]\nEnvironmentFile=/etc/keel/s3.env\n`;
  const mounts = mountUnitsOf(path).join(' ');
  const lines = [
    '# The member also starts if the mount has failed, and so the directory is missing.',
    '[Unit]',
    `Wants=${mounts}`,
    `After=${mounts}`,
    '[Service]',
    `ReadWritePaths="-${path.replaceAll('%', '%%')}"`,
  ];
  // The unit hides these places.
  if (/^\/(?:home|root|run\/user)(?:\/|$)/.test(path)) lines.push('ProtectHome=read-only');
  if (/^(?:\/var)?\/tmp(?:\/|$)/.test(path)) lines.push('PrivateTmp=false');
  return `${head}${lines.join('\n')}\n`;
}

/** Names the units that may mount a path or a directory above it, as `systemd-escape --path` does. WantsMountsFor= needs systemd 256. */
function mountUnitsOf(path: string): string[] {
  const escaped = (character: string): string => Buffer.from(character).toString('hex').replace(/../g, '\\x$&');
  const names = path
    .replace(/(?<=^\/)\.|[^\w:./]/gu, escaped)
    .split('/')
    .filter((name) => name !== '');
  return names.map((_, i) => `${names.slice(0, i + 1).join('-')}.mount`);
}

export function installScript(folder: Folder, cluster: Cluster, member: Member): string {
  const { token, backup } = cluster;
  const { name } = member;
  return `#!/bin/sh
# Run as root on the machine of the member ${name}. It is safe to run again. keel init replaces this file.
#   sh install.sh            installs the member in /etc/keel, and starts it
#   sh install.sh --members  gives an installed member the current list of members and backup key, and keeps its certificates
#   sh install.sh --renew    only replaces its certificates and CAs, which it loads without a restart
set -eu
cd "$(dirname "$0")"
PATH=$PATH:/usr/sbin
umask 022
member='${name} of ${token}'
fail() { echo "install.sh: $*" >&2; exit 1; }

# put OWNER MODE FILE DIR: replaces the file atomically.
put() {
  install -o "$1" -m "$2" "$3" "$4/$3.new"
  sync "$4/$3.new"
  mv "$4/$3.new" "$4/$3"
}
# put_once OWNER MODE FILE DIR: keeps a file that exists, since you may have edited it.
put_once() {
  [ -e "$4/$3" ] || put "$@"
  cmp -s "$3" "$4/$3" || echo "kept $4/$3, which differs from $PWD/$3"
}
${guardsInShell(folder, cluster, member)}put_certificates() {
  for file in ca.crt peer-ca.crt; do
    if is_known $file; then put root 644 $file /etc/keel; else put_once root 644 $file /etc/keel; fi
  done
  for port in server peer; do
    put keel 600 $port.key /etc/keel
    put root 644 $port.crt /etc/keel
  done
}
# These print a file with an edit that keel init has made in its own copy.
${editsInShell(member, backup)}config=/etc/keel/keel.yaml
unit=/etc/systemd/system/keel.service
needs_edit() { [ -e $2 ] && [ "$($1 $2)" != "$(cat $2)" ]; }
edit() {
  cp -p $2 $2.new
  $1 $2 >$2.new
  sync $2.new
  mv $2.new $2
}

case $* in '' | --members | --renew) ;; *) fail 'the options are --members and --renew' ;; esac
[ "$(id -u)" = 0 ] || fail 'run this script as root'
if [ -e /etc/keel/installed ]; then
  [ "$(cat /etc/keel/installed)" = "$member" ] ||
    fail "this machine has the member $(cat /etc/keel/installed), not $member"
else
  [ $# = 0 ] || fail "the member $member is not installed on this machine; run this script without $*"
  for old in /etc/keel/keel.yaml /var/lib/keel/data; do
    [ ! -e $old ] || fail "$old belongs to another member; stop that member, and move it aside"
  done
fi
if [ $# = 1 ] && needs_edit with_current_host $config; then
  fail "${name} has another host now; run this script without $*"
fi
[ "$*" = --renew ] || check_list
[ "$*" = --members ] || check_certificates "$@"
if [ "$*" = --renew ]; then
  put_certificates
  echo 'renewed the certificates of ${name}'
  exit
fi

id keel >/dev/null 2>&1 || useradd --system --user-group --home-dir /var/lib/keel --shell /usr/sbin/nologin keel
flags=$(cd / && runuser -u keel -- /usr/local/bin/keel server --help 2>&1) ||
  fail 'the user keel cannot run /usr/local/bin/keel; install Node and Keel for all users'
# A Keel without --members-file would ignore the list, and could bootstrap a cluster of its own.
case $flags in *--members-file*) ;; *) fail 'the Keel on this machine is too old for these files; upgrade it first' ;; esac
mkdir -p /etc/keel
echo "$member" >/etc/keel/installed.new
sync /etc/keel/installed.new
mv /etc/keel/installed.new /etc/keel/installed
put keel 600 root.hash /etc/keel
[ ! -e /etc/keel/members ] || entries /etc/keel/members | grep -vxFf members | sed 's/^/no longer listed: /'
put root 644 members /etc/keel
if [ $# = 0 ]; then
  put_certificates
  put_once root 644 keel.service /etc/systemd/system
fi
if needs_edit with_stop_timeout $unit; then edit with_stop_timeout $unit; fi
${backup === undefined ? '' : backupSteps(backup.url)}systemctl daemon-reload

[ -e $config ] || put root 644 keel.yaml /etc/keel
if needs_edit with_current_host $config; then
  # A restart would wait for a quorum, which may need the next machine to move too.
  systemctl stop keel
  edit with_current_host $config
fi
if needs_edit with_members_file $config || needs_edit with_current_key $config; then
  edit with_members_file $config
  edit with_current_key $config
  echo "updated members-file or backup-encrypt-to in $config; if ${name} is running, it restarts now"
  systemctl try-restart keel
fi
if [ $# = 1 ]; then
  echo 'gave ${name} the list of members'
  exit
fi
cmp -s keel.yaml $config || echo "kept $config, which differs from $PWD/keel.yaml"
systemctl enable --now --no-block keel
echo 'started ${name}; "journalctl -u keel" shows its log'
`;
}

function backupSteps(url: string): string {
  const dropIn = `mkdir -p /etc/systemd/system/keel.service.d
put root 644 backup.conf /etc/systemd/system/keel.service.d
`;
  const path = backupPathOf(url);
  if (path === null) return `put_once root 600 s3.env /etc/keel\n${dropIn}`;
  return `backup=${shellWord(path)}
if [ $# = 0 ]; then
  mkdir -p "$backup"
  # A directory that is in use keeps its owner. An NFS server may reject the change.
  [ -n "$(ls -A "$backup" | grep -vx lost+found)" ] || chown keel "$backup" || true
  runuser -u keel -- test -w "$backup" ||
    fail "the user keel cannot write to $backup; it needs the same user ID on all machines, and must own that directory"
fi
${dropIn}`;
}
