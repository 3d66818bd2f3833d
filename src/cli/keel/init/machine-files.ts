/** The files that put a member on a machine with systemd. */
import type { Cluster, Member } from './cluster.js';
import { backupPathOf, shellWord } from './names.js';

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
TimeoutStopSec=30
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
  const word = `"${path.replaceAll('%', '%%')}"`;
  const lines = ['[Unit]', `RequiresMountsFor=${word}`, '[Service]', `ReadWritePaths=${word}`];
  // The unit hides these places.
  if (/^\/(?:home|root|run\/user)(?:\/|$)/.test(path)) lines.push('ProtectHome=read-only');
  if (/^(?:\/var)?\/tmp(?:\/|$)/.test(path)) lines.push('PrivateTmp=false');
  return `${head}${lines.join('\n')}\n`;
}

export function installScript({ token, backup }: Cluster, { name }: Member): string {
  return `#!/bin/sh
# Run as root on the machine of the member ${name}. It is safe to run again. keel init replaces this file.
#   sh install.sh            installs the member in /etc/keel, and starts it
#   sh install.sh --renew    only replaces its certificates, which it loads without a restart
set -eu
cd "$(dirname "$0")"
PATH=$PATH:/usr/sbin
umask 022
member='${name} of ${token}'
fail() { echo "install.sh: $*" >&2; exit 1; }

# put OWNER MODE FILE FOLDER: replaces the file in one step.
put() {
  install -o "$1" -m "$2" "$3" "$4/$3.new"
  sync "$4/$3.new"
  mv "$4/$3.new" "$4/$3"
}
# put_once OWNER MODE FILE FOLDER: keeps a file that exists, since you may have edited it.
put_once() {
  [ -e "$4/$3" ] || put "$@"
  cmp -s "$3" "$4/$3" || echo "kept $4/$3, which differs from $PWD/$3"
}
put_certificates() {
  for port in server peer; do
    put keel 600 $port.key /etc/keel
    put root 644 $port.crt /etc/keel
  done
}

[ $# = 0 ] || [ "$*" = --renew ] || fail 'the only option is --renew'
[ "$(id -u)" = 0 ] || fail 'run this script as root'
if [ -e /etc/keel/installed ]; then
  [ "$(cat /etc/keel/installed)" = "$member" ] ||
    fail "this machine has the member $(cat /etc/keel/installed), not $member"
else
  [ $# = 0 ] || fail "the member $member is not installed on this machine"
  for old in /etc/keel/keel.yaml /var/lib/keel/data; do
    [ ! -e $old ] || fail "$old belongs to another member; stop that member, and move it aside"
  done
fi
if [ $# = 1 ]; then
  put_certificates
  echo 'renewed the certificates of ${name}'
  exit
fi

id keel >/dev/null 2>&1 || useradd --system --user-group --home-dir /var/lib/keel --shell /usr/sbin/nologin keel
(cd / && runuser -u keel -- /usr/local/bin/keel version >/dev/null) ||
  fail 'the user keel cannot run /usr/local/bin/keel; install Node and Keel for all users'
mkdir -p /etc/keel
echo "$member" >/etc/keel/installed.new
sync /etc/keel/installed.new
mv /etc/keel/installed.new /etc/keel/installed
put_certificates
for file in ca.crt peer-ca.crt keel.yaml; do put_once root 644 $file /etc/keel; done
put_once root 644 keel.service /etc/systemd/system
${backup === undefined ? '' : backupSteps(backup.url)}systemctl daemon-reload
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
mkdir -p "$backup"
# A directory that is in use keeps its owner. An NFS server may refuse the change.
[ -n "$(ls -A "$backup" | grep -vx lost+found)" ] || chown keel "$backup" || true
runuser -u keel -- test -w "$backup" ||
  fail "the user keel cannot write to $backup; it needs the same user ID on all machines, and must own that directory"
${dropIn}`;
}
