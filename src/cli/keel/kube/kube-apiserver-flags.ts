/** The flags of kube-apiserver 1.37 that `keel kube` does not carry out. Each is either ignored with a warning, or refused. */
import type { Flag } from '../flags/flag-set.js';

/** A reason, and the flags to which it applies. A name that ends in `?` is a boolean, which needs no value. */
type Table = Readonly<Record<string, string>>;

const auditBackend = (name: string): string =>
  `mode version batch-buffer-size batch-max-size batch-max-wait batch-throttle-enable? batch-throttle-qps
   batch-throttle-burst truncate-enabled? truncate-max-batch-size truncate-max-event-size`.replace(
    /\S+/g,
    `audit-${name}-$&`,
  );

/** These tune or observe the server, and change no answer to a request. */
const IGNORED: Table = {
  '--log-level chooses the lines': `v vmodule logging-format log-flush-frequency log-text-split-stream?
    log-text-info-buffer-size log-json-split-stream? log-json-info-buffer-size`,
  'requests are not audited': `audit-policy-file audit-log-path audit-log-format audit-log-maxage audit-log-maxbackup
    audit-log-maxsize audit-log-compress? ${auditBackend('log')}`,
  'there is no profiler': 'profiling? contention-profiling? debug-socket-path',
  'the set of metrics is fixed': `disabled-metrics show-hidden-metrics-for-version allow-metric-labels
    allow-metric-labels-manifest etcd-count-metric-poll-period etcd-db-metric-poll-interval`,
  'there is no insecure port': 'insecure-port',
  'objects are stored as JSON in an etcd v3': 'storage-backend storage-media-type',
  'caches are always on, and size themselves': 'watch-cache? watch-cache-sizes default-watch-cache-size',
  'requests always go directly to the endpoints of Services': 'enable-aggregator-routing?',
  'the limits on requests in flight apply instead': 'enable-priority-and-fairness?',
  'the server has fixed timeouts': `request-timeout min-request-timeout kubelet-timeout livez-grace-period
    etcd-healthcheck-timeout etcd-readycheck-timeout storage-initialization-timeout lease-reuse-duration-seconds`,
  'at a stop, watches end at once and other requests get 5 s': `shutdown-delay-duration shutdown-send-retry-after?
    shutdown-watch-termination-grace-period`,
  'the server has fixed limits for connections and workers': `http2-max-streams-per-connection goaway-chance
    max-connection-bytes-per-sec delete-collection-workers permit-address-sharing?`,
  'servers on one store need not know of each other': `apiserver-count peer-ca-file peer-advertise-ip
    peer-advertise-port coordinated-leadership-lease-duration coordinated-leadership-renew-deadline
    coordinated-leadership-retry-period`,
  'kubelets are reached at the port that their Node reports': 'kubelet-port kubelet-read-only-port',
  'no webhook authenticates or authorizes': `authentication-token-webhook-version authentication-token-webhook-cache-ttl
    authorization-webhook-version authorization-webhook-cache-authorized-ttl
    authorization-webhook-cache-unauthorized-ttl`,
};

/** These would change answers, or promise a protection that Keel does not give. */
const REFUSED: Table = {
  'users log in with certificates, --token-auth-file or service-account tokens': `authentication-config
    authentication-token-webhook-config-file oidc-issuer-url oidc-client-id oidc-ca-file oidc-username-claim
    oidc-username-prefix oidc-groups-claim oidc-groups-prefix oidc-signing-algs oidc-required-claim`,
  'use --authorization-mode with RBAC or AlwaysAllow': `authorization-config authorization-policy-file
    authorization-webhook-config-file`,
  'front proxies use the X-Remote headers, and the certificates in pki/ of --data-dir': `requestheader-client-ca-file
    requestheader-allowed-names requestheader-username-headers requestheader-uid-headers requestheader-group-headers
    requestheader-extra-headers-prefix proxy-client-cert-file proxy-client-key-file`,
  'the server signs and checks service-account tokens by fixed rules': `service-account-lookup? service-account-jwks-uri
    service-account-max-token-expiration service-account-extend-token-expiration? service-account-signing-endpoint`,
  'plug-ins have no settings; use --enable-admission-plugins and --disable-admission-plugins':
    'admission-control admission-control-config-file',
  'requests are neither audited nor traced': `audit-webhook-config-file audit-webhook-initial-backoff
    audit-webhook-batch-initial-backoff ${auditBackend('webhook')} tracing-config-file`,
  'the port has one certificate, and the TLS versions and ciphers of Node': `tls-sni-cert-key tls-cipher-suites
    tls-curve-preferences tls-min-version disable-http2-serving? permit-port-sharing?`,
  'put a proxy in front of the server to add headers': 'cors-allowed-origins strict-transport-security-directives',
  'the server serves only its own version of Kubernetes': `emulated-version min-compatibility-version
    emulation-forward-compatible? runtime-config-emulation-forward-compatible?`,
  'all objects are in the store of --etcd-servers': 'etcd-servers-overrides',
  'restart the server to read --encryption-provider-config again': 'encryption-provider-config-automatic-reload?',
  'the server connects directly, and follows no redirects':
    'egress-selector-config-file aggregator-reject-forwarding-redirect?',
  'use --controllers to turn the garbage collector off': 'enable-garbage-collector?',
  'the Service "kubernetes" has the type ClusterIP': 'kubernetes-service-node-port',
  'the server does not serve the logs of its machine': 'enable-logs-handler?',
};

function flagsOf(table: Table, sort: 'inert' | 'unbuilt'): Flag[] {
  return Object.entries(table).flatMap(([reason, names]) =>
    names.split(/\s+/).map((word): Flag => {
      const type = word.endsWith('?') ? ({ kind: 'bool', initial: 'false' } as const) : undefined;
      return { name: word.replace('?', ''), kind: 'string', initial: '', ...type, [sort]: reason, group: '', help: '' };
    }),
  );
}

export const unservedKubeFlags: readonly Flag[] = [...flagsOf(IGNORED, 'inert'), ...flagsOf(REFUSED, 'unbuilt')];
