# Example settings of the member keel-0, with TLS from a single CA, for a cluster that you set up without "keel init".

# These three differ on each machine.
name: keel-0
advertise-client-urls: https://keel-0.example.com:2379
initial-advertise-peer-urls: https://keel-0.example.com:2380

initial-cluster: keel-0=https://keel-0.example.com:2380,keel-1=https://keel-1.example.com:2380,keel-2=https://keel-2.example.com:2380
data-dir: /var/lib/keel/data
listen-client-urls: https://0.0.0.0:2379
listen-peer-urls: https://0.0.0.0:2380
listen-metrics-urls: http://127.0.0.1:2381
auto-compaction-retention: 1h
client-transport-security:
  cert-file: /etc/keel/tls/tls.crt
  key-file: /etc/keel/tls/tls.key
  trusted-ca-file: /etc/keel/tls/ca.crt
  client-cert-auth: true
peer-transport-security:
  cert-file: /etc/keel/tls/tls.crt
  key-file: /etc/keel/tls/tls.key
  trusted-ca-file: /etc/keel/tls/ca.crt
  client-cert-auth: true
  # A client's certificate comes from the same CA, and must not open the peer port.
  allowed-cn: [keel-member]
