# The functions of docs/store/runbook.md for the Helm release `app`, with three members, in the namespace `store`.
# Change those names if yours differ. In a clone of Keel that has your values.yaml, load this file into bash with ".".
k() { kubectl -n store "$@"; }

# upgrade [FLAGS]: applies the chart with values.yaml, and waits for the pods.
upgrade() {
  helm -n store upgrade --install app deploy/helm/keel --create-namespace -f values.yaml "$@" && k rollout status statefulset/app-etcd
}

# Stops all members, and waits until they have exited.
stop_all() { upgrade --set replicaCount=0 && k wait --for delete pod/app-etcd-{0,1,2} --timeout 5m; }

# set_aside NUMBER...: deletes the claims of these members, and keeps their volumes.
set_aside() {
  k delete pod keel-restore --ignore-not-found || return
  for n; do
    volume=$(k get pvc "data-app-etcd-$n" --ignore-not-found -o 'jsonpath={.spec.volumeName}') || return
    [ -z "$volume" ] || k patch pv "$volume" -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' || return
    k delete pvc "data-app-etcd-$n" --ignore-not-found --wait=false || return
  done
}

# on_volume NUMBER COMMAND: runs the command on a stopped member's volume, as the chart's user.
on_volume() {
  k delete pod keel-restore --ignore-not-found &&
  sed "s/data-keel-0/data-app-etcd-$1/; s/65532/1001/" deploy/kubernetes/restore.yaml | k apply -f - &&
  k wait --for condition=Ready pod/keel-restore --timeout 5m &&
  k exec keel-restore -- sh -ec "$2" && k delete pod keel-restore
}
keelctl() { k exec -it app-etcd-0 -- keelctl --user root "$@"; }

# on_pods COMMAND: runs the command in each member's pod.
on_pods() { for pod in $(k get pods -o name | grep '/app-etcd-[0-9]*$'); do k exec "$pod" -- sh -c "$1" || :; done; }

# metrics PATTERN: prints each member's metrics whose names begin with the pattern.
metrics() { on_pods "hostname; node -e 'fetch(\"http://127.0.0.1:2381/metrics\", { signal: AbortSignal.timeout(20e3) }).then(r => r.text()).then(console.log)' | grep -E '^$1'"; }

# Prints the state of each member, and the restore or forced start from which its data comes.
show_data() { metrics 'etcd_.*(has_leader|current_revision|mvcc_keys_total) '; on_pods 'grep -s . data/member/source || :'; }
