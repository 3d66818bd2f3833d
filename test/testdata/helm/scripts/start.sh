# Starts etcd. A member that has removed itself is added again, without its data.
ctl="etcdctl --user root:$PASSWORD --endpoints $SERVICE"
if [ -e /bitnami/etcd/removed ]; then
  until $ctl member list | grep ", $ETCD_INITIAL_ADVERTISE_PEER_URLS,"; do
    $ctl member add "$ETCD_NAME" --peer-urls "$ETCD_INITIAL_ADVERTISE_PEER_URLS" || sleep 1
  done
  rm -r "$ETCD_DATA_DIR" /bitnami/etcd/removed
fi
exec etcd
