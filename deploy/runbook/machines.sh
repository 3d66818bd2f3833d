# The functions of docs/store/runbook.md for a cluster of `keel init`.
# In the folder of that cluster, set HOSTS to the machines that still run, and load this file into bash with ".".
. operator/keelctl.env

# on HOSTS COMMAND [FILE]: runs the command as root on each host, with the file as its input. It stops at the first failure.
on() { for host in $1; do ssh "root@$host" "$2" <"${3:-/dev/null}" || return; done; }

# Stops all members, and waits until they have exited.
stop_all() { on "$HOSTS" 'systemctl stop --no-block keel' && on "$HOSTS" 'systemctl stop keel'; }

# set_aside HOSTS: stops the member of each host, and renames its data directory to before-TIME.
set_aside() { on "$1" "systemctl stop keel && cd /var/lib/keel && if [ -e data ]; then mv data before-$(date +%s); fi"; }

# metrics PATTERN: prints each member's metrics whose names begin with the pattern.
metrics() {
  for host in $HOSTS; do
    echo "$host"; case $host in *:*) host="[$host]"; esac
    curl -sS --http1.1 --max-time 20 --cacert operator/ca.crt --cert operator/root.crt --key operator/root.key "https://$host:2379/metrics" | grep -E "^$1"
  done
}

# Prints the state of each member, and the restore or forced start from which its data comes.
show_data() { metrics 'etcd_.*(has_leader|current_revision|mvcc_keys_total) '; on "$HOSTS" 'grep -s . /var/lib/keel/data/member/source || :'; }
