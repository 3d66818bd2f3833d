apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: keel
spec:
  template:
    spec:
      containers:
        - name: keel
          env:
            - { name: SCHEME, value: https }
            - { name: ETCD_CERT_FILE, value: /etc/keel/tls/tls.crt }
            - { name: ETCD_KEY_FILE, value: /etc/keel/tls/tls.key }
            - { name: ETCD_TRUSTED_CA_FILE, value: /etc/keel/tls/ca.crt }
            - { name: ETCD_CLIENT_CERT_AUTH, value: "true" }
            - { name: ETCD_PEER_CERT_FILE, value: /etc/keel/tls/tls.crt }
            - { name: ETCD_PEER_KEY_FILE, value: /etc/keel/tls/tls.key }
            - { name: ETCD_PEER_TRUSTED_CA_FILE, value: /etc/keel/tls/ca.crt }
            - { name: ETCD_PEER_CLIENT_CERT_AUTH, value: "true" }
            # A client's certificate comes from the same CA, and must not open the peer port.
            - { name: ETCD_PEER_CERT_ALLOWED_CN, value: keel-member }
            # For etcdctl in `kubectl exec`.
            - { name: ETCDCTL_ENDPOINTS, value: "https://127.0.0.1:2379" }
            - { name: ETCDCTL_CERT, value: /etc/keel/tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /etc/keel/tls/tls.key }
            - { name: ETCDCTL_CACERT, value: /etc/keel/tls/ca.crt }
          volumeMounts:
            - { name: tls, mountPath: /etc/keel/tls, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: keel-tls }
