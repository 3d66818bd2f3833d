/** Controllers of `keel kube`: their names, their selection, and how they run under the leader's Lease. */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { KeyAndCertificate } from '../../base/pki/certificate.js';
import { given } from '../../base/util/objects/given.js';
import { parseIpv4Range } from '../apiserver/kinds/ip.js';
import type { ApprovalSettings } from '../controllers/certificates/approving.js';
import { certificateApproving } from '../controllers/certificates/approving.js';
import { startCertificateCleaner } from '../controllers/certificates/cleaner.js';
import { certificateSigning } from '../controllers/certificates/signing.js';
import { startClusterRoleAggregation } from '../controllers/cluster-role-aggregation.js';
import { startCronJobs } from '../controllers/cron-job/index.js';
import { startDaemonSets } from '../controllers/daemon-set/index.js';
import { startDeployments } from '../controllers/deployment/index.js';
import { startDisruption } from '../controllers/disruption.js';
import { startEndpointSlices } from '../controllers/endpoint-slices/index.js';
import { startEndpointSliceMirroring } from '../controllers/endpoint-slices/mirroring.js';
import { startEndpoints } from '../controllers/endpoints/index.js';
import { startEphemeralVolumes } from '../controllers/ephemeral-volumes.js';
import { startGarbageCollector } from '../controllers/garbage-collector/index.js';
import { startAutoscalers } from '../controllers/horizontal-pod-autoscaler/index.js';
import { startJobs } from '../controllers/job/index.js';
import type { JoinSettings } from '../controllers/joining/kubeadm-objects.js';
import { kubeadmObjects } from '../controllers/joining/kubeadm-objects.js';
import { startBootstrapSigner, startTokenCleaner } from '../controllers/joining/tokens.js';
import { startNamespaces } from '../controllers/namespace.js';
import { publishRootCa, startServiceAccounts } from '../controllers/namespace-content.js';
import { nodeIpam } from '../controllers/node-ipam.js';
import { startTaintEviction } from '../controllers/node-lifecycle/eviction.js';
import { nodeLifecycle } from '../controllers/node-lifecycle/index.js';
import { startPersistentVolumes } from '../controllers/persistent-volume/index.js';
import { startPodGc } from '../controllers/pod-gc.js';
import { startRealNodeWarning } from '../controllers/real-node-warning.js';
import { startReplicaSets, startReplicationControllers } from '../controllers/replica-set/index.js';
import { startResourceQuotas } from '../controllers/resource-quota.js';
import { startStatefulSets } from '../controllers/stateful-set/index.js';
import {
  startAttributesClassProtection,
  startClaimProtection,
  startVolumeProtection,
} from '../controllers/storage-protection.js';
import { tokenSecrets } from '../controllers/token-secrets.js';
import { startTtlAfterFinished } from '../controllers/ttl-after-finished.js';
import type { ApiClientOptions, Controller, Logger, StartController } from '../kit/index.js';
import { controllerContext, HttpApiClient, LeaderElection, LOST, REAL_CLOCK } from '../kit/index.js';
import { startScheduler } from '../scheduler/index.js';
import type { LeaseTiming } from './options.js';
import { KubeConfigError } from './options.js';

/** Facts about the cluster that its objects do not tell. */
export interface ControllerSettings extends ApprovalSettings {
  /** Range of the pods' addresses. Default 10.244.0.0/16. */
  readonly clusterCidr?: string | undefined;
  /** Time without a heartbeat after which a node is lost, ms. */
  readonly nodeGraceMs?: number | undefined;
  /** Authority of the server's certificate and of those that clients request. */
  readonly ca?: KeyAndCertificate;
  /** Longest validity of a requested certificate, ms. */
  readonly signingMs?: number | undefined;
  readonly join?: JoinSettings;
  /** Kubernetes' own programs run all controllers except KEPT_CONTROLLERS. */
  readonly besideKubernetes?: boolean;
}

/**
 * Controllers by their name in `--controllers`, which is kube-controller-manager's where that has the same one.
 * @throws KubeConfigError
 */
export function controllersFor(settings: ControllerSettings): Readonly<Record<string, StartController>> {
  const { nodeGraceMs, ca } = settings;
  return {
    'serviceaccount-controller': startServiceAccounts,
    'root-ca-certificate-publisher-controller': publishRootCa(ca?.cert ?? ''),
    'clusterrole-aggregation-controller': startClusterRoleAggregation,
    'daemonset-controller': startDaemonSets,
    'statefulset-controller': startStatefulSets,
    'deployment-controller': startDeployments,
    'replicationcontroller-controller': startReplicationControllers,
    'replicaset-controller': startReplicaSets,
    'node-ipam-controller': nodeIpam(podRange(settings)),
    scheduler: startScheduler,
    'garbage-collector-controller': startGarbageCollector,
    'endpoints-controller': startEndpoints,
    'endpointslice-controller': startEndpointSlices,
    'endpointslice-mirroring-controller': startEndpointSliceMirroring,
    'job-controller': startJobs,
    'cronjob-controller': startCronJobs,
    'namespace-controller': startNamespaces,
    'node-lifecycle-controller': nodeLifecycle(nodeGraceMs),
    'taint-eviction-controller': startTaintEviction,
    'pod-garbage-collector-controller': startPodGc,
    'persistentvolume-binder-controller': startPersistentVolumes,
    'persistentvolume-protection-controller': startVolumeProtection,
    'persistentvolumeclaim-protection-controller': startClaimProtection,
    'volumeattributesclass-protection-controller': startAttributesClassProtection,
    'ephemeral-volume-controller': startEphemeralVolumes,
    'resourcequota-controller': startResourceQuotas,
    'disruption-controller': startDisruption,
    'horizontal-pod-autoscaler-controller': startAutoscalers,
    'ttl-after-finished-controller': startTtlAfterFinished,
    'serviceaccount-token-controller': tokenSecrets(ca?.cert ?? ''),
    'certificatesigningrequest-signing-controller': certificateSigning(ca, settings.signingMs),
    'certificatesigningrequest-approving-controller': certificateApproving(settings),
    'certificatesigningrequest-cleaner-controller': startCertificateCleaner,
    'bootstrap-signer-controller': startBootstrapSigner,
    'token-cleaner-controller': startTokenCleaner,
    'kubeadm-objects-controller': kubeadmObjects(settings.join),
  };
}

function podRange({ clusterCidr = '10.244.0.0/16' }: ControllerSettings): string {
  const range = parseIpv4Range(clusterCidr);
  if (range !== undefined && range.last - range.first >= 253) return range.cidr;
  throw new KubeConfigError(`--cluster-cidr: ${JSON.stringify(clusterCidr)} is no range of 256 IPv4 addresses or more`);
}

/**
 * Controllers that stay Keel's own with --kubernetes-bin. They need the keys of the cluster or the server's addresses, or
 * carry out flags of `keel kube` and its `join-command`.
 */
export const KEPT_CONTROLLERS: ReadonlySet<string> = new Set([
  'serviceaccount-token-controller',
  'certificatesigningrequest-signing-controller',
  'certificatesigningrequest-approving-controller',
  'bootstrap-signer-controller',
  'kubeadm-objects-controller',
]);

/** The selected controllers that run in this process, and the name of their Lease. @throws KubeConfigError */
export function ownControllers(
  selection: readonly string[],
  settings: ControllerSettings,
): Pick<ControllersOptions, 'controllers' | 'lease'> {
  const selected = selectControllers(selection, controllersFor(settings));
  if (settings.besideKubernetes) {
    return { controllers: selected.filter(([name]) => KEPT_CONTROLLERS.has(name)), lease: 'keel-controllers' };
  }
  return { controllers: selected.length === 0 ? [] : [...selected, ['real-node-warning', startRealNodeWarning]] };
}

const LEASE_NAMESPACE = 'kube-system';
const LEASE_NAME = 'kube-controller-manager';

/**
 * Resolves a selection: `*` is all, `foo` includes one, `-foo` excludes one. A name overrides `*`, and its first
 * mention overrides later ones. The suffix `-controller` may be left out.
 * @throws KubeConfigError for an unknown name
 */
export function selectControllers(
  selection: readonly string[],
  all: Readonly<Record<string, StartController>>,
): [string, StartController][] {
  const nameOf = (word: string): string => {
    const name = word.replace(/^-/, '');
    for (const known of [name, `${name}-controller`]) if (Object.hasOwn(all, known)) return known;
    throw new KubeConfigError(`--controllers: "${name}" is unknown; there are ${Object.keys(all).join(', ')}`);
  };
  const wanted = new Map<string, boolean>();
  for (const word of selection) {
    if (word === '*') continue;
    const name = nameOf(word);
    if (!wanted.has(name)) wanted.set(name, !word.startsWith('-'));
  }
  const others = selection.includes('*');
  return Object.entries(all).filter(([name]) => wanted.get(name) ?? others);
}

export interface ControllersOptions extends LeaseTiming {
  /** Server's address and our credentials. */
  readonly client: ApiClientOptions;
  readonly log: Logger;
  readonly controllers: readonly (readonly [name: string, start: StartController])[];
  /** Name of the leader's Lease. Default: that of kube-controller-manager. */
  readonly lease?: string;
  /** Default: the host name with a random suffix. */
  readonly identity?: string;
}

export interface RunningControllers {
  readonly leading: boolean;
  /** Stops the controllers, then releases the Lease. */
  stop(): Promise<void>;
}

/** Longest wait for requests in flight at a stop. Without its store the server answers none for a minute. */
const STOP_MS = 3000;

/** Waits for the Lease in the background, and runs the controllers while we hold it. */
export function startControllers(options: ControllersOptions): RunningControllers {
  const { log, controllers, identity = `${hostname()}_${randomUUID()}` } = options;
  const client = new HttpApiClient({ userAgent: 'kube-controller-manager', ...options.client });
  const clients = new Set([client]);
  const { leaseMs, renewDeadlineMs, retryMs } = options;
  let stopping: Promise<void> | undefined;
  const election = new LeaderElection({
    ...given({ leaseMs, renewDeadlineMs, retryMs }),
    client,
    clock: REAL_CLOCK,
    log: warningUntil(() => stopping !== undefined, log),
    namespace: LEASE_NAMESPACE,
    name: options.lease ?? LEASE_NAME,
    identity,
    lead: (signal) => lead(new HttpApiClient({ userAgent: 'kube-controller-manager', ...options.client }), signal),
  });

  /** Uses a client of its own: closing it cancels the requests in flight of a deposed leader. */
  async function lead(own: HttpApiClient, signal: AbortSignal): Promise<void> {
    clients.add(own);
    const context = controllerContext({ client: own, log: warningUntil(() => signal.aborted, log) });
    const running: Controller[] = [];
    try {
      for (const [, start] of controllers) running.push(start(context));
      if (!signal.aborted) {
        await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
      }
    } finally {
      if (signal.reason === LOST) own.close();
      await Promise.all(running.map((controller) => controller.stop()));
      context.informers.stop();
      own.close();
      clients.delete(own);
    }
  }

  election.start();
  return {
    get leading() {
      return election.leading;
    },
    stop() {
      if (stopping !== undefined) return stopping;
      const late = setTimeout(() => {
        for (const each of clients) each.close();
      }, STOP_MS);
      stopping = election.stop().finally(() => {
        clearTimeout(late);
        client.close();
      });
      return stopping;
    },
  };
}

/** Drops the warnings of work that has been ended, whose requests fail only because we have cancelled them. */
function warningUntil(hasEnded: () => boolean, log: Logger): Logger {
  return {
    info: (text, fields) => log.info(text, fields),
    warn(text, fields) {
      if (!hasEnded()) log.warn(text, fields);
    },
    error: (text, fields) => log.error(text, fields),
  };
}
