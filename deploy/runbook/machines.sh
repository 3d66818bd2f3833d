# The functions of docs/store/runbook.md for a cluster of `keel init`.
# In the folder of that cluster, set HOSTS to the machines that still run, and load this file into bash with ".".
. operator/keelctl.env

# on HOSTS COMMAND [FILE]: runs the command as root on each host, with the file as its input. It stops at the first failure.
on() { for host in $1; do ssh "root@$host" "$2" <"${3:-/dev/null}" || return; done; }

# Stops all members, and waits until they have exited.
stop_all() { on "$HOSTS" 'systemctl stop --no-block keel' && on "$HOSTS" 'systemctl stop keel'; }

# set_aside HOSTS: stops the member of each host, and renames its data directory to before-TIME.
set_aside() { on "$1" "systemctl stop keel && cd /var/lib/keel && if [ -e data ]; then mv data before-$(date +%s); fi"; }

# check_files HOSTS: fails if the user keel cannot read a file of a current or an old data directory.
check_files() {
  on "$1" 'cd /var/lib/keel && for dir in data before-*; do
    [ -e "$dir" ] || continue
    unreadable=$(runuser -u keel -- find "$dir" -ignore_readdir_race ! -readable -print -quit) && [ -z "$unreadable" ] && continue
    echo "$(hostname): the user keel cannot read ${unreadable:-$dir}; run chown -R keel: $PWD/$dir" >&2; exit 1
  done'
}

# give_snapshot FILE: copies the file to /var/lib/keel/backup.db on each host, as the user keel.
give_snapshot() { on "$HOSTS" 'cd /var/lib/keel && rm -f backup.db && umask 077 && runuser -u keel -- tee backup.db >/dev/null' "$1"; }

# Rebuilds the state that restore.yaml names in a temporary folder of each host, as the user keel and with the member's variables for S3.
check_source() {
  for host in $HOSTS; do
    echo "$host"
    { cat restore.yaml; echo; ! grep -q ^restore-identity-file: restore.yaml || cat operator/backup.key; } | ssh "root@$host" '
      set -e
      input=$(cat)
      unquote() { tr -d "\042\047\r"; }
      setting() { printf "%s\n" "$input" | sed -n "s/ #.*//; s/ *$//; s/^restore-$1: *//p" | unquote; }
      url=$(setting from) time=$(setting time) history=$(setting history) identity=$(setting identity-file)
      while read -r variable; do [ -z "$variable" ] || export "$variable"; done <<VARIABLES
$(grep -s "^[A-Za-z0-9_]*=" /etc/keel/s3.env | unquote)
VARIABLES
      refuse() { echo "$1" >&2; exit 1; }
      case $url in file://* | s3://*) ;; *) refuse "restore-from in restore.yaml must begin with file:/// or s3://"; esac
      cd /var/lib/keel
      dir=$(runuser -u keel -- mktemp -d check-XXXXXX)
      trap "rm -rf $dir" EXIT
      if [ -f "${url#file://}" ]; then
        [ -z "$time$history" ] || refuse "a snapshot file has only one state; remove restore-time and restore-history from restore.yaml"
        runuser -u keel -- keelutl snapshot restore "${url#file://}" --data-dir "$dir/data"
      else
        printf "%s\n" "$input" | grep ^AGE-SECRET-KEY- | runuser -u keel -- keelutl backup export "$url" "$dir/backup.db" \
          ${time:+"--time=$time"} ${history:+"--history=$history"} ${identity:+--identity=-}
      fi' || return
  done
}

# metrics PATTERN: prints each member's metrics whose names begin with the pattern.
metrics() {
  for host in $HOSTS; do
    echo "$host"; case $host in *:*) host="[$host]"; esac
    curl -sS --http1.1 --max-time 20 --cacert operator/ca.crt --cert operator/root.crt --key operator/root.key "https://$host:2379/metrics" | grep -E "^$1"
  done
}

# Prints the state of each member, and the restore or forced start from which its data comes.
show_data() { metrics 'etcd_.*(has_leader|current_revision|mvcc_keys_total) '; on "$HOSTS" 'grep -s . /var/lib/keel/data/member/source || :'; }
