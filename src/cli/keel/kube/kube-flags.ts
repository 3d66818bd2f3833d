import { OWN } from '../flags/features.js';
import type { Flag } from '../flags/flag-set.js';
import { unservedKubeFlags } from './kube-apiserver-flags.js';

const STORE = 'Store';
const SERVING = 'Serving';
const CLUSTER = 'Cluster';
const ACCESS = 'Authentication and authorization';
const KUBELETS = 'Kubelets on other machines';
const ADMISSION = 'Admission';
const LOOPS = 'Controllers';
const OTHER = 'Other';

function text(name: string, initial: string, group: string, help: string): Flag {
  return { name, kind: 'string', initial, group, help };
}

/** A comma list. As in kube-apiserver, the flag may also be given several times. */
function list(name: string, initial: string, group: string, help: string): Flag {
  return { ...text(name, initial, group, help), repeats: true };
}

function duration(name: string, initial: string, group: string, help: string): Flag {
  return { name, kind: 'duration', initial, group, help };
}

/** Flags of `keel server` that `keel kube` passes on to its embedded member. */
export const BACKUP_FLAGS: readonly Flag[] = OWN.filter(({ name }) => name.startsWith('backup-'));

/** Flags of `keel kube`. Flags that kube-apiserver has too keep its names. */
export const kubeFlags: readonly Flag[] = [
  text(
    'data-dir',
    'default.kube',
    STORE,
    'Directory for the keys and certificates (pki/), the kubeconfig, and the embedded store (etcd/).',
  ),
  list(
    'etcd-servers',
    '',
    STORE,
    'Comma-separated members (scheme://host:port) that keep the state. Default: a single member inside this process.',
  ),
  text('etcd-cafile', '', STORE, 'CA certificate of the members in --etcd-servers, PEM.'),
  text('etcd-certfile', '', STORE, 'Client certificate for the members in --etcd-servers, PEM.'),
  text('etcd-keyfile', '', STORE, 'Key of --etcd-certfile, PEM.'),
  text('etcd-user', '', STORE, 'User of the store as name:password, if it has authentication enabled.'),
  text('etcd-prefix', '/registry', STORE, 'Prefix of all keys in the store.'),
  duration('etcd-compaction-interval', '5m0s', STORE, 'Interval of compactions of the store; 0 disables them.'),
  duration('event-ttl', '1h0m0s', STORE, 'Time for which Events are kept, at least; 0 keeps them for ever.'),
  text(
    'encryption-provider-config',
    '',
    STORE,
    'EncryptionConfiguration with the resources to encrypt in the store, and their keys: aesgcm, aescbc or identity.',
  ),
  text(
    'embedded-client-url',
    '',
    STORE,
    'URL at which the embedded member also serves etcd clients. https://127.0.0.1:2379 requires a client certificate, which is generated; http:// lets everybody read and change everything; port 0 picks a free port. Default: none.',
  ),
  ...BACKUP_FLAGS.map((flag) => ({ ...flag, group: STORE, help: flag.help.replace(/ Give all members.*/, '') })),
  text('bind-address', '127.0.0.1', SERVING, 'Address to listen on; 0.0.0.0 or :: for all.'),
  { name: 'secure-port', kind: 'uint', initial: '6443', group: SERVING, help: 'HTTPS port; 0 picks a free one.' },
  text(
    'advertise-address',
    '',
    SERVING,
    'Address at which others reach the server. Default: --bind-address, or the first address of the machine.',
  ),
  {
    ...text('endpoint-reconciler-type', 'lease', SERVING, 'With none, the Service "kubernetes" gets no endpoints.'),
    choices: ['lease', 'master-count', 'none'],
  },
  text('external-hostname', '', SERVING, 'Additional host name of the server, for its certificate and the kubeconfig.'),
  text('tls-cert-file', '', SERVING, 'Certificate of the server, PEM. Default: a generated one.'),
  text('tls-private-key-file', '', SERVING, 'Key of --tls-cert-file, PEM.'),
  text(
    'cert-dir',
    '',
    SERVING,
    'Directory with apiserver.crt and apiserver.key, in place of the two flags above. Without --data-dir, a subdirectory holds the state.',
  ),
  text(
    'kubeconfig',
    '',
    SERVING,
    'File for the kubeconfig of an administrator. Default: admin.kubeconfig in --data-dir.',
  ),
  {
    name: 'ui',
    kind: 'bool',
    initial: 'true',
    group: SERVING,
    help: 'Serve the web UI at /ui/.',
  },
  {
    name: 'max-requests-inflight',
    kind: 'uint',
    initial: '400',
    group: SERVING,
    help: 'Maximum number of reads in flight; more are rejected with status 429. 0 for no limit.',
  },
  {
    name: 'max-mutating-requests-inflight',
    kind: 'uint',
    initial: '200',
    group: SERVING,
    help: 'Maximum number of writes in flight; 0 for no limit.',
  },
  text(
    'service-cluster-ip-range',
    '10.96.0.0/12',
    CLUSTER,
    'Addresses of Services, CIDR. With --node=process: 127.96.0.0/12, or the next range that no cluster on this machine uses.',
  ),
  text(
    'cluster-cidr',
    '10.244.0.0/16',
    CLUSTER,
    'Addresses of pods, CIDR; every node gets a /24 of it. With --node=process: 127.244.0.0/16, or the next free range.',
  ),
  text('service-node-port-range', '30000-32767', CLUSTER, 'Ports of Services of type NodePort, both ends included.'),
  text(
    'ingress-http-port',
    '80,8080,0',
    CLUSTER,
    "Port of the ingress controller, where Services have addresses of this machine (127.0.0.0/8). Of several comma-separated ports, the first free one is used; 0 picks any port; '' for none.",
  ),
  text('ingress-https-port', '443,8443,0', CLUSTER, 'The same for HTTPS.'),
  text('client-ca-file', '', ACCESS, 'Additional CA certificates for client certificates, PEM.'),
  text('token-auth-file', '', ACCESS, 'Static tokens, CSV: token,user,uid,"group1,group2".'),
  {
    name: 'anonymous-auth',
    kind: 'bool',
    initial: 'true',
    group: ACCESS,
    help: 'Accept requests without credentials, as user system:anonymous. Always off with AlwaysAllow.',
  },
  list('authorization-mode', 'RBAC', ACCESS, 'RBAC (which includes Node), or AlwaysAllow.'),
  list(
    'service-account-issuer',
    'https://kubernetes.default.svc',
    ACCESS,
    'Issuer of service-account tokens. If several are given, the first is used.',
  ),
  text(
    'service-account-signing-key-file',
    '',
    ACCESS,
    'Key that signs service-account tokens, PEM. Default: a generated one.',
  ),
  list(
    'service-account-key-file',
    '',
    ACCESS,
    'Comma-separated files with further keys or certificates, PEM, whose service-account tokens are accepted.',
  ),
  list('api-audiences', '', ACCESS, 'Comma-separated audiences that tokens may have. Default: the issuer.'),
  {
    name: 'enable-bootstrap-token-auth',
    kind: 'bool',
    initial: 'true',
    group: KUBELETS,
    help: 'Accept bootstrap tokens, with which machines join.',
  },
  text('kubelet-client-certificate', '', KUBELETS, 'Client certificate for kubelets, PEM. Default: a generated one.'),
  text('kubelet-client-key', '', KUBELETS, 'Key of --kubelet-client-certificate, PEM.'),
  text(
    'kubelet-certificate-authority',
    '',
    KUBELETS,
    'CA certificate of the serving certificates of kubelets, PEM; kubelets that join then ask for one. Default: they are not verified.',
  ),
  list(
    'kubelet-preferred-address-types',
    'InternalIP,ExternalIP,Hostname,InternalDNS,ExternalDNS',
    KUBELETS,
    'Comma-separated address types by which to reach kubelets, in order of preference.',
  ),
  {
    name: 'approve-kubelet-serving-certificates',
    kind: 'bool',
    initial: 'false',
    group: KUBELETS,
    help: "Approve a node's request for a serving certificate with its own name and addresses automatically.",
  },
  duration(
    'cluster-signing-duration',
    '8760h0m0s',
    KUBELETS,
    'Longest validity of requested certificates. Kubelets renew theirs in time.',
  ),
  list('enable-admission-plugins', '', ADMISSION, 'Comma-separated plug-ins to enable besides the default ones.'),
  list('disable-admission-plugins', '', ADMISSION, 'Comma-separated plug-ins to disable.'),
  { name: 'allow-privileged', kind: 'bool', initial: 'true', group: ADMISSION, help: 'Allow privileged containers.' },
  {
    name: 'allow-loopback-services',
    kind: 'bool',
    initial: 'false',
    group: ADMISSION,
    help: "Send requests to webhooks and APIServices whose Service is an ExternalName for this machine, such as localhost. Default: true in envtest, and on any server like envtest's, which listens on loopback and has no controllers or nodes.",
  },
  list('feature-gates', '', ADMISSION, 'Comma-separated NAME=true pairs. Only MutatingAdmissionPolicy has an effect.'),
  list(
    'runtime-config',
    '',
    ADMISSION,
    'Comma-separated VERSION=true pairs. Only admissionregistration.k8s.io/v1beta1 has an effect, and no version can be turned off.',
  ),
  text(
    'controllers',
    '*',
    LOOPS,
    "Comma-separated controllers to run: * for all, foo to enable foo, -foo to disable it; '' for none.",
  ),
  text(
    'kubernetes-bin',
    '',
    LOOPS,
    "Directory with Kubernetes' kube-controller-manager and kube-scheduler, which then run in place of Keel's controllers. Use it with real machines.",
  ),
  duration(
    'leader-elect-lease-duration',
    '15s',
    LOOPS,
    'With several processes on one store: time after which a silent leader is replaced.',
  ),
  duration(
    'leader-elect-renew-deadline',
    '10s',
    LOOPS,
    'Time after which a leader that cannot renew stops leading; less than --leader-elect-lease-duration.',
  ),
  duration('leader-elect-retry-period', '2s', LOOPS, 'Time between two attempts to become leader or to renew.'),
  duration(
    'node-monitor-grace-period',
    '50s',
    LOOPS,
    'Time after which a silent node is not ready; several times --node-status-update-frequency.',
  ),
  duration(
    'node-status-update-frequency',
    '10s',
    LOOPS,
    'Interval at which the nodes of this process report their status.',
  ),
  {
    name: 'nodes',
    kind: 'uint',
    initial: '0',
    group: LOOPS,
    help: 'Number of simulated nodes in this process. Annotations control how pods on them behave.',
  },
  {
    name: 'node',
    kind: 'string',
    initial: '',
    group: LOOPS,
    choices: ['', 'process'],
    help: 'process: make this machine a node that runs containers as processes.',
  },
  {
    name: 'pod-network',
    kind: 'string',
    initial: 'auto',
    group: LOOPS,
    choices: ['auto', 'own', 'machine'],
    help: "With --node=process: auto gives each pod its own ports and localhost where it can, on Linux as root; own does so even if pods then cannot reach other machines; machine lets all pods share the machine's network.",
  },
  text(
    'images',
    '',
    LOOPS,
    'File that maps images to local programs for --node=process, YAML or JSON. Simulated nodes count its images as loaded.',
  ),
  list(
    'allowed-unsafe-sysctls',
    '',
    LOOPS,
    'Comma-separated unsafe sysctls, or patterns that end with *, that simulated nodes admit.',
  ),
  text(
    'node-name',
    'node',
    LOOPS,
    'Name prefix of simulated nodes, and name of the process node (default: the host name; a,b makes this machine two nodes). Must differ between processes that share a store.',
  ),
  {
    name: 'log-level',
    kind: 'string',
    initial: 'warn',
    group: OTHER,
    choices: ['debug', 'info', 'warn', 'error'],
    help: 'Minimum level of log lines on stderr.',
  },
];

/** All flags that `keel kube` knows. */
export const acceptedKubeFlags: readonly Flag[] = [...kubeFlags, ...unservedKubeFlags];

const JOIN = 'Flags';

/** Flags of `keel kube join-command`. */
export const joinFlags: readonly Flag[] = [
  duration('ttl', '24h0m0s', JOIN, 'Time after which the token expires. Nodes that have joined stay.'),
  text('data-dir', 'default.kube', JOIN, 'Data directory of the running server, which holds its kubeconfig.'),
  text('kubeconfig', '', JOIN, 'Kubeconfig of an administrator. Default: the one in --data-dir, else that of kubectl.'),
];

const SERVE_LINE =
  '  keel kube [flags]                 start a Kubernetes API on an etcd v3; it writes a kubeconfig for kubectl';
const JOIN_LINE =
  '  keel kube join-command [flags]    print the "kubeadm join" line for another machine, with a new token';

export const kubeUsage = (): string => usageOf([SERVE_LINE, JOIN_LINE], kubeFlags);
export const joinUsage = (): string => usageOf([JOIN_LINE], joinFlags);

function usageOf(commands: readonly string[], flags: readonly Flag[]): string {
  const lines = ['Usage:', '', ...commands, ''];
  for (const group of new Set(flags.map((flag) => flag.group))) {
    lines.push(`${group}:`);
    for (const flag of flags) {
      if (flag.group === group) lines.push(`  --${flag.name} '${flag.initial}'`, `    ${flag.help}`);
    }
    lines.push('');
  }
  return lines.join('\n');
}
