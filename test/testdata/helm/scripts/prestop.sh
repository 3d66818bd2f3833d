# Removes this pod's member. etcd refuses that for a few seconds after another member has joined.
ctl="etcdctl --user root:$PASSWORD"
id=$($ctl member list | grep ", $ETCD_NAME," | cut -d, -f1)
touch /bitnami/etcd/removed
until $ctl member remove "$id"; do sleep 1; done
