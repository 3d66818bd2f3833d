# Addresses in 10.96.0.0/24 and ports from 30010 to 30079 are compared; the servers choose others by chance.
apiVersion: v1
kind: Service
metadata: { name: inner }
spec:
  { selector: { app: web }, ports: [{ name: http, port: 80 }, { name: dns, port: 53, protocol: UDP, targetPort: dns }] }
---
apiVersion: v1
kind: Service
metadata: { name: balanced }
spec:
  type: LoadBalancer
  clusterIP: 10.96.0.20
  clusterIPs: [10.96.0.20]
  ports: [{ port: 80, nodePort: 30010 }]
  externalTrafficPolicy: Local
  healthCheckNodePort: 30011
  loadBalancerClass: example.com/balancer
  loadBalancerIP: 192.0.2.1
  loadBalancerSourceRanges: [192.0.2.0/24]
  sessionAffinity: ClientIP
  sessionAffinityConfig: { clientIP: { timeoutSeconds: 60 } }
status: { loadBalancer: { ingress: [{ ip: 192.0.2.1, hostname: a.example.com }] } }
---
{ apiVersion: v1, kind: Service, metadata: { name: headless }, spec: { clusterIP: None } }
---
{ apiVersion: v1, kind: Service, metadata: { name: alias }, spec: { type: ExternalName, externalName: a.example.com } }
---
{
  apiVersion: v1,
  kind: Endpoints,
  metadata: { name: web },
  subsets: [{ addresses: [{ ip: 192.0.2.1 }], ports: [{ port: 80 }] }],
}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: web }
addressType: IPv4
endpoints: [{ addresses: [192.0.2.1] }]
ports: [{ port: 80 }]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: web }
spec:
  tls: [{ hosts: [a.example.com], secretName: tls }]
  rules:
    - host: a.example.com
      http: { paths: [{ path: /a, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }] }
status: { loadBalancer: { ingress: [{ ip: 192.0.2.1 }] } }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: bucket, annotations: { kubernetes.io/ingress.class: nginx } }
spec: { ingressClassName: nginx, defaultBackend: { resource: { apiGroup: example.com, kind: Bucket, name: files } } }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: edge }
spec: { controller: example.com/edge, parameters: { kind: Settings, name: edge, scope: Namespace, namespace: edge } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: web }
spec:
  podSelector: { matchLabels: { app: web } }
  ingress: [{ from: [{ ipBlock: { cidr: 192.0.0.0/16, except: [192.0.2.0/24] } }], ports: [{ port: 80, endPort: 90 }] }]
  egress: [{ to: [{ podSelector: {} }] }]
---
{ apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: { name: more }, spec: { cidrs: [198.51.100.0/24] } }
---
apiVersion: networking.k8s.io/v1
kind: IPAddress
metadata: { name: 192.0.2.9 }
spec: { parentRef: { group: example.com, resource: gateways, namespace: edge, name: edge } }
