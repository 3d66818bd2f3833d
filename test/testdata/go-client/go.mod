module client

go 1.22

require go.etcd.io/etcd/client/v3 v3.7.5
