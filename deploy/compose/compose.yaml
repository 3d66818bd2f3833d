# Three members without TLS, on one machine. See docs/deploy/compose.md.
name: keel

x-member: &member
  # Built from deploy/Dockerfile.
  image: keel:local
  pull_policy: never
  command: [etcd]
  restart: unless-stopped
  stop_grace_period: 30s
  user: "65532:65532"
  read_only: true
  cap_drop: [ALL]
  mem_limit: 1g
  healthcheck:
    # The image has no curl, and starting Node would cost more than the idle member does. Alpine has wget instead of bash.
    test:
      - CMD-SHELL
      - |
        command -v bash >/dev/null || exec wget -q -Y off -O /dev/null http://127.0.0.1:2381/readyz
        exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/2381 &&
          printf "GET /readyz HTTP/1.0\r\n\r\n" >&3 && grep -q "^HTTP/1.. 200 " <&3'
    interval: 5s
    timeout: 10s
    start_period: 60s

x-settings: &settings
  ETCD_DATA_DIR: /var/lib/etcd/data
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_LISTEN_METRICS_URLS: http://0.0.0.0:2381
  ETCD_INITIAL_CLUSTER: keel-0=http://keel-0:2380,keel-1=http://keel-1:2380,keel-2=http://keel-2:2380
  ETCD_AUTO_COMPACTION_RETENTION: 1h
  ETCD_AUTO_REJOIN: "true"

services:
  keel-0:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: keel-0
      ETCD_ADVERTISE_CLIENT_URLS: http://keel-0:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://keel-0:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-0:/var/lib/etcd"]
  keel-1:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: keel-1
      ETCD_ADVERTISE_CLIENT_URLS: http://keel-1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://keel-1:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-1:/var/lib/etcd"]
  keel-2:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: keel-2
      ETCD_ADVERTISE_CLIENT_URLS: http://keel-2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://keel-2:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-2:/var/lib/etcd"]

volumes:
  data-0:
  data-1:
  data-2:
