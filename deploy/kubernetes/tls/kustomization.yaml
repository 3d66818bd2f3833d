# The same members with TLS. Clients and peers need a certificate of the CA in the Secret keel-tls.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../plain]
patches:
  - path: tls.yaml
