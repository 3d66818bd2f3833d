# Turns TLS on, as a second file after compose.yaml. Clients and peers need a certificate of the CA in tls/.
x-settings: &settings
  ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: keel-0=https://keel-0:2380,keel-1=https://keel-1:2380,keel-2=https://keel-2:2380
  ETCD_CERT_FILE: /etc/keel/tls/tls.crt
  ETCD_KEY_FILE: /etc/keel/tls/tls.key
  ETCD_TRUSTED_CA_FILE: /etc/keel/tls/ca.crt
  ETCD_CLIENT_CERT_AUTH: "true"
  ETCD_PEER_CERT_FILE: /etc/keel/tls/tls.crt
  ETCD_PEER_KEY_FILE: /etc/keel/tls/tls.key
  ETCD_PEER_TRUSTED_CA_FILE: /etc/keel/tls/ca.crt
  ETCD_PEER_CLIENT_CERT_AUTH: "true"
  # A client's certificate comes from the same CA, and must not open the peer port.
  ETCD_PEER_CERT_ALLOWED_CN: keel-member
  # For etcdctl in `docker compose exec`.
  ETCDCTL_ENDPOINTS: https://127.0.0.1:2379
  ETCDCTL_CERT: /etc/keel/tls/tls.crt
  ETCDCTL_KEY: /etc/keel/tls/tls.key
  ETCDCTL_CACERT: /etc/keel/tls/ca.crt

services:
  keel-0:
    environment:
      <<: *settings
      ETCD_ADVERTISE_CLIENT_URLS: https://keel-0:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://keel-0:2380
    volumes: ["./tls:/etc/keel/tls:ro"]
  keel-1:
    environment:
      <<: *settings
      ETCD_ADVERTISE_CLIENT_URLS: https://keel-1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://keel-1:2380
    volumes: ["./tls:/etc/keel/tls:ro"]
  keel-2:
    environment:
      <<: *settings
      ETCD_ADVERTISE_CLIENT_URLS: https://keel-2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://keel-2:2380
    volumes: ["./tls:/etc/keel/tls:ro"]
