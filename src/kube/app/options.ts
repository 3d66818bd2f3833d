/** Options of `keel kube`, after its flags were parsed. */

import type { Logger } from '../../base/util/interfaces/log.js';
import type { Dialer, TlsOptions } from '../../client/index.js';
import type { NodeAgents } from '../apiserver/http/index.js';

export type AuthorizationMode = 'RBAC' | 'AlwaysAllow';

/** Timing of the leader's Lease, ms; see LeaderElectionOptions. */
export interface LeaseTiming {
  readonly leaseMs?: number;
  readonly renewDeadlineMs?: number;
  readonly retryMs?: number;
}

export interface KubeOptions {
  /** Members of the store. */
  readonly endpoints: readonly string[];
  readonly storeTls?: TlsOptions;
  /** Connections to a store in this process, in place of those to `endpoints`. */
  readonly storeDialer?: Dialer;
  /** Whether that store has lost its data directory. /livez then passes, since a restart would begin with an empty store. */
  readonly isStoreLost?: () => boolean;
  readonly storeAuth?: { readonly name: string; readonly password: string };
  /** --etcd-prefix: prefix of all keys. Default `/registry`. */
  readonly prefix?: string;
  /** --etcd-compaction-interval, ms; 0: never. Default 5 min. */
  readonly compactionIntervalMs?: number;
  /** Interval of bookmarks for watches that ask for them, ms. Default 1 min. */
  readonly bookmarkIntervalMs?: number;
  /** --event-ttl, ms; 0: for ever. Default 1 h. */
  readonly eventTtlMs?: number;
  /** Contents of --encryption-provider-config. */
  readonly encryptionConfig?: string;
  /** Holds `pki/` and the kubeconfig. */
  readonly dataDir: string;
  /** Path of the kubeconfig. Default `<dataDir>/admin.kubeconfig`. */
  readonly kubeconfig?: string;
  /** Default 127.0.0.1. */
  readonly bindAddress?: string;
  /** 0 picks a free one. Default 6443. */
  readonly port?: number;
  /** Address that other machines are told to use. Default: the bind address, or the machine's first. */
  readonly advertiseAddress?: string;
  /** Whether that address becomes the endpoint of the Service `kubernetes`. Default true. */
  readonly publishesEndpoints?: boolean;
  /** Additional host name of the server, for its certificate and the kubeconfig. */
  readonly externalHostname?: string;
  /** Default 10.96.0.0/12; with a process node see address-ranges.ts. */
  readonly serviceCidr?: string;
  /** --cluster-cidr: addresses of pods. Default 10.244.0.0/16; with a process node see address-ranges.ts. */
  readonly clusterCidr?: string;
  /**
   * own: pods of a process node get networks of their own if this machine allows it. auto: unless they then reach no
   * other machine, but this one does. Default: they share the machine's.
   */
  readonly podNetwork?: 'auto' | 'own' | 'machine';
  /** Inclusive. Default 30000-32767. */
  readonly nodePorts?: { readonly first: number; readonly last: number };
  /** Contents of --token-auth-file. */
  readonly tokenFile?: string;
  /** PEM of additional authorities for client certificates. */
  readonly clientCa?: string;
  /** PEM, both or none. Replaces the generated certificate. */
  readonly serverCert?: string;
  readonly serverKey?: string;
  /** --enable-bootstrap-token-auth. Default true. */
  readonly bootstrapTokens?: boolean;
  /** Client certificate for kubelets: PEM, both or none. Replaces the generated one. */
  readonly kubeletCert?: string;
  readonly kubeletKey?: string;
  /** PEM of the authorities of kubelets' serving certificates; true: our own. Default: these are not verified. */
  readonly kubeletCa?: string | true;
  /** --kubelet-preferred-address-types */
  readonly kubeletAddressTypes?: readonly string[];
  /** --approve-kubelet-serving-certificates. Default: a person approves them. */
  readonly approvesServing?: boolean;
  /** --cluster-signing-duration: longest validity of a requested certificate, ms. Default a year. */
  readonly signingMs?: number;
  /** Default RBAC. */
  readonly authorization?: AuthorizationMode;
  /** Default true. Always false with AlwaysAllow. */
  readonly anonymous?: boolean;
  /** Issuer and audiences of service-account tokens. */
  readonly issuer?: string;
  readonly audiences?: readonly string[];
  /** PEM of the key that signs service-account tokens. Default: one in `pki/`. */
  readonly tokenKey?: string;
  /** PEMs of further keys or certificates whose tokens are accepted. */
  readonly acceptedTokenKeys?: readonly string[];
  /** Admission plug-ins to enable besides the default ones, and to disable. */
  readonly enableAdmission?: readonly string[];
  readonly disableAdmission?: readonly string[];
  /** Serves MutatingAdmissionPolicies in admissionregistration.k8s.io/v1beta1, besides v1. Default false. */
  readonly mutatingPolicies?: boolean;
  /** --allow-privileged. Default true. */
  readonly allowsPrivileged?: boolean;
  /** --allow-loopback-services: webhooks and APIServices may be behind an ExternalName for this machine. Default false. */
  readonly loopbackServices?: boolean;
  /** --ui: the web UI at /ui/. Default true. */
  readonly ui?: boolean;
  /** Limits of requests in flight. Default 400 and 200; 0: no limit. */
  readonly maxInflight?: number;
  readonly maxMutatingInflight?: number;
  /** Controllers that run beside the server, as in `--controllers`: `['*', '-foo']`. Default: none. */
  readonly controllers?: readonly string[];
  /** --kubernetes-bin: folder with kube-controller-manager and kube-scheduler, which then run those controllers. */
  readonly kubernetesBin?: string;
  /** Program of a thread for them, see controller-thread.ts. Default: they run in the thread of the server. */
  readonly controllerProgram?: URL;
  /** --leader-elect-lease-duration, --leader-elect-renew-deadline, --leader-elect-retry-period. */
  readonly leaderElection?: LeaseTiming;
  /** --node-monitor-grace-period: a node without a heartbeat for this long is lost, ms. Default 50 s. */
  readonly nodeGraceMs?: number;
  /** --node-status-update-frequency: heartbeat interval of nodes in this process, ms. Default 10 s. */
  readonly nodeStatusMs?: number;
  /** --nodes: number of simulated nodes in this process. Default 0. */
  readonly nodes?: number;
  /** --node=process: this machine is a node as well. */
  readonly node?: 'process';
  /** Called before the start changes the machine's network. From then on only `stop` leaves it as it was. */
  readonly beforeMachineChanges?: () => void;
  /** --images: file that maps images to programs for the process node. Simulated nodes count them as loaded. */
  readonly images?: string;
  /** --allowed-unsafe-sysctls: names and patterns that simulated nodes admit besides the safe sysctls. */
  readonly unsafeSysctls?: readonly string[];
  /**
   * --node-name: prefix of the simulated nodes' names, and name of the process node; a comma list makes the machine
   * several nodes. Must differ between the processes of a cluster. Default `node`, and the machine's own name.
   */
  readonly nodeName?: string;
  /** Agents of nodes that the calling program runs itself, instead of `nodes`. */
  readonly agents?: NodeAgents;
  /**
   * --ingress-http-port, --ingress-https-port: tried in turn, 0 picks one. Default: none. Needs Services with addresses
   * of this machine.
   */
  readonly ingressHttpPorts?: readonly number[];
  readonly ingressHttpsPorts?: readonly number[];
  readonly log: Logger;
}

/** Invalid configuration; the message names the flag. */
export class KubeConfigError extends Error {
  override readonly name = 'KubeConfigError';
  readonly code = 'ERR_KUBE_CONFIG';
}

export interface RunningKube {
  /** `https://127.0.0.1:6443` */
  readonly url: string;
  /** Path of the kubeconfig. */
  readonly kubeconfig: string;
  /** Addresses of DNS and ingress, if they run: `127.96.0.10:53`, `http://127.0.0.1:80`. */
  readonly dns?: string;
  readonly ingress: readonly string[];
  /** Idempotent. Watches end cleanly, requests in flight are answered. */
  stop(): Promise<void>;
}
