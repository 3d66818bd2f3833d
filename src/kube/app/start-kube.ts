/** Puts a control plane together and starts it. */

import { join, resolve } from 'node:path';
import { createSecureContext } from 'node:tls';
import { makeFolderDurably, writeDurably } from '../../base/util/files/durable-file.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import { given } from '../../base/util/objects/given.js';
import type { KeelClient } from '../../client/index.js';
import { ApiError } from '../api/api-error.js';
import {
  AdmissionChain,
  CachedReader,
  noPrivileged,
  plugAdmission,
  WebhookClient,
} from '../apiserver/admission/index.js';
import { CertificateAuthorities, DEFAULT_ISSUER, makeAuthentication, TokenKeys } from '../apiserver/authn/index.js';
import type { Authorizer } from '../apiserver/authz/index.js';
import {
  authorizationReviews,
  bootstrapRbac,
  claimStatusGuard,
  impliedCreateGuard,
  NodeAuthorizer,
  policyParamsGuard,
  RbacAuthorizer,
  RbacEscalation,
  signerGuard,
  WatchedRbac,
} from '../apiserver/authz/index.js';
import { OWNER_GUARD, ownerGuard } from '../apiserver/authz/owner-references.js';
import { ApiServices, DefinitionController, extensionKinds } from '../apiserver/crd/index.js';
import type { HealthCheck, OpenServer } from '../apiserver/http/index.js';
import { ADDRESS_TYPES, openServer, ServiceAddresses, TargetDialer, TargetPolicy } from '../apiserver/http/index.js';
import type { Kind } from '../apiserver/kinds/index.js';
import { builtinKinds, serviceRanges, storedAllocators } from '../apiserver/kinds/index.js';
import type { EncryptionOf, ObjectStore, Registry } from '../apiserver/registry/index.js';
import { openRegistry, parseEncryptionConfig } from '../apiserver/registry/index.js';
import { liveReader } from '../apiserver/rest/live-reader.js';
import { storeSpecOf } from '../apiserver/rest/object-view.js';
import { openResources } from '../apiserver/rest/open-resources.js';
import { REAL_CLOCK } from '../util/clock.js';
import { isOwnAddress } from '../util/own-address.js';
import { addressRanges } from './address-ranges.js';
import { advertisedAddress, firstServiceIp, localHost, serverHosts } from './addresses.js';
import { checkPlugins, webhookServices } from './admissions.js';
import { startAllocationRepairs } from './allocation-repairs.js';
import type { BootstrapOptions } from './bootstrap.js';
import { bootstrap, ensurePodNeeds, startRestoring } from './bootstrap.js';
import type { ChildProgram } from './child-program.js';
import { startComponents } from './components.js';
import { controllersFor, selectControllers } from './controllers.js';
import { kubeconfig } from './kubeconfig.js';
import { checkKubernetesPrograms, startKubernetesPrograms } from './kubernetes-programs.js';
import { checkNodes, LocalAgents } from './nodes.js';
import type { KubeOptions, RunningKube } from './options.js';
import { KubeConfigError } from './options.js';
import { openPki, usableTokenKey } from './pki.js';
import { TimedClient } from './timed-client.js';

const GRACE_MS = 5000;
/** Interval of progress requests for idle watches of the store: bookmarks and compaction need their revision. */
const PROGRESS_MS = 5000;
const CONNECTIONS_MAX = 10_000;
/** Longest wait for the store's first answer. */
const STORE_WAIT_MS = 20_000;
/** Longest wait for roles at the start, before serving without them. */
const SYNC_MS = 5000;

/** User of the parts that run beside the server: that of the kubeconfig. */
const ADMIN = { commonName: 'kubernetes-admin', organizations: ['system:masters'] };

/** Allows every user everything: --authorization-mode=AlwaysAllow. */
const ALWAYS: Authorizer = {
  authorize: async () => ({ allowed: true, reason: '' }),
  rulesFor: async () => ({
    resourceRules: [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }],
    nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }],
    incomplete: false,
  }),
};

/** Registers a step of the shutdown. The last one registered runs first. */
type OnClose = (step: () => Promise<void> | void) => void;

/** @throws KubeConfigError, and errors of the store, the disk or the port; nothing is left running then */
export async function startKube(options: KubeOptions): Promise<RunningKube> {
  const { controllers = [], dataDir, serviceCidr } = options;
  // Refuse an invalid configuration before anything is changed.
  checkPlugins(options);
  const selected = new Map(selectControllers(controllers, controllersFor(options)));
  if (serviceCidr !== undefined) firstServiceIp(serviceCidr);
  checkKubeletAccess(options);
  const encryptionOf = encryptionIn(options);
  await checkKubernetesPrograms(options);
  makeFolderDurably(dataDir);
  const steps: Parameters<OnClose>[0][] = [];
  const onClose: OnClose = (step) => void steps.push(step);
  const close = async (): Promise<void> => {
    for (const step of steps.splice(0).reverse()) await step();
  };
  try {
    const store = await openStore(options, encryptionOf, onClose);
    const site = await openSite(options, store.client, encryptionOf, onClose);
    const access = await openAccess(options, store.registry, site, onClose);
    let isStarted = false;
    const programs: ChildProgram[] = [];
    const checks: HealthCheck[] = [
      { name: 'poststarthook/bootstrap', isAboutStart: true, check: async () => mustBe(isStarted) },
      { name: 'poststarthook/rbac', isAboutStart: true, check: async () => mustBe(access.rbac?.synced ?? true) },
    ];
    if (options.kubernetesBin !== undefined) {
      const check = async () => mustBe(!programs.some((program) => program.keepsCrashing));
      checks.push({ name: 'kubernetes-bin', readyOnly: true, check });
    }
    const api = await openApi(options, store, site, access, checks, onClose);
    // A webhook or quota may refuse these objects, which must not keep the server from starting.
    await ensurePodNeeds(access, selected, site.pki.ca.cert).catch((err: Error) =>
      options.log.warn('the default objects of namespaces could not be created', { error: err.message }),
    );
    const url = `https://${options.externalHostname ?? localHost(site.bindAddress)}:${api.port}`;
    const file = resolve(options.kubeconfig ?? join(dataDir, 'admin.kubeconfig'));
    const { pki } = site;
    writeDurably(file, kubeconfig({ server: url, ca: options.serverCert ?? pki.ca.cert, ...pki.admin }));
    const beside = await startComponents({
      options,
      client: { server: url, connect: () => api.server.connect(ADMIN) },
      serve: (connection) => api.server.serve(connection, ADMIN),
      advertised: api.advertised(),
      endpoint: `${options.externalHostname ?? localHost(site.address)}:${api.port}`,
      serverHosts: site.hosts,
      serviceCidr: site.serviceCidr,
      clusterCidr: site.clusterCidr,
      ownsCidr: site.ownsCidr,
      ca: pki.ca,
      agents: access.localAgents,
    });
    onClose(() => beside.stop());
    // A given certificate may be valid for the external host name alone.
    const local = options.serverCert === undefined ? `https://${localHost(site.bindAddress)}:${api.port}` : url;
    programs.push(...startKubernetesPrograms(options, { ...site, server: local, ca: pki.ca }));
    onClose(async () => void (await Promise.all(programs.map((program) => program.stop()))));
    isStarted = true;
    let stopping: Promise<void> | undefined;
    return {
      url,
      kubeconfig: file,
      ...given({ dns: beside.dns }),
      ingress: beside.ingress,
      stop() {
        stopping ??= close();
        return stopping;
      },
    };
  } catch (err) {
    await close();
    throw err;
  }
}

/** @throws KubeConfigError */
function encryptionIn({ encryptionConfig }: KubeOptions): EncryptionOf | undefined {
  try {
    return encryptionConfig === undefined ? undefined : parseEncryptionConfig(encryptionConfig);
  } catch (err) {
    throw new KubeConfigError(`--encryption-provider-config: ${(err as Error).message}`);
  }
}

/** @throws KubeConfigError */
function checkKubeletAccess({ kubeletAddressTypes = [], kubeletCert: cert, kubeletKey: key }: KubeOptions): void {
  const unknown = kubeletAddressTypes.find((type) => !ADDRESS_TYPES.includes(type));
  if (unknown !== undefined) {
    throw new KubeConfigError(
      `--kubelet-preferred-address-types: "${unknown}" is unknown; there are ${ADDRESS_TYPES.join(', ')}`,
    );
  }
  try {
    if (cert !== undefined) createSecureContext({ cert, key });
  } catch (err) {
    throw new KubeConfigError(`--kubelet-client-certificate and --kubelet-client-key: ${(err as Error).message}`);
  }
}

async function openStore(options: KubeOptions, encryptionOf: EncryptionOf | undefined, onClose: OnClose) {
  const { storeTls: tls, storeDialer: dialer, storeAuth: auth, log: logger } = options;
  const client = new TimedClient({
    endpoints: options.endpoints,
    ...given({ tls, dialer, auth }),
    watchProgressIntervalMs: PROGRESS_MS,
  });
  onClose(() => client.close());
  const { prefix, compactionIntervalMs, bookmarkIntervalMs, eventTtlMs } = options;
  const registry = openRegistry(client, {
    ...given({ prefix, compactionIntervalMs, bookmarkIntervalMs, eventTtlMs, encryptionOf }),
    logger,
  });
  onClose(() => registry.stop());
  await reachable(registry, logger);
  return { client, registry };
}

/** Finds the addresses of the cluster and of this server, and its certificates. The fault tests have a site without files or a port. */
async function openSite(
  options: KubeOptions,
  client: KeelClient,
  encryptionOf: EncryptionOf | undefined,
  onClose: OnClose,
) {
  const { bindAddress = '127.0.0.1', externalHostname, dataDir } = options;
  const { release, ownsCidr, serviceCidr, clusterCidr } = await addressRanges(client, options, encryptionOf);
  onClose(release);
  await checkNodes(clusterCidr, options);
  const serviceIp = firstServiceIp(serviceCidr);
  const address = advertisedAddress(bindAddress, options.advertiseAddress);
  const hosts = serverHosts(bindAddress, serviceIp, [externalHostname, address]);
  const pki = openPki({ dir: join(dataDir, 'pki'), hosts, now: Date.now() });
  const listen = (server: OpenServer) => server.listen();
  return { bindAddress, address, hosts, ownsCidr, serviceCidr, clusterCidr, serviceIp, pki, listen };
}

export type Site = Awaited<ReturnType<typeof openSite>>;

/** Opens the resources of all kinds, and what decides on requests for them: authentication, authorisation, admission. */
export async function openAccess(options: KubeOptions, registry: Registry, site: Site, onClose: OnClose) {
  const { tokenFile, bootstrapTokens, audiences, issuer = DEFAULT_ISSUER } = options;
  const now = Date.now;
  const ranges = { serviceCidr: site.serviceCidr, ...given({ nodePorts: options.nodePorts }) };
  const allocators = storedAllocators(registry, now);
  const kinds = builtinKinds({
    ...ranges,
    allocators,
    extensions: extensionKinds,
    mutatingPolicies: options.mutatingPolicies === true,
  });
  // The resources need admission, whose plug-ins read through the resources: it gets them below.
  const admission = new AdmissionChain();
  const resources = openResources({ registry, kinds, admission, now });
  const objects = liveReader(kinds, resources);
  const cached = new CachedReader(kinds, resources, objects);
  onClose(() => cached.stop());
  const rbac = options.authorization === 'AlwaysAllow' ? null : new WatchedRbac(kinds, resources);
  onClose(() => rbac?.stop());
  const roles = rbac === null ? null : new RbacAuthorizer(rbac);
  const authorizer = roles === null ? ALWAYS : new NodeAuthorizer(cached, roles);
  const tokenKey = options.tokenKey ?? usableTokenKey(site.pki, join(options.dataDir, 'pki'));
  const tokenKeys = await TokenKeys.of(tokenKey, options.acceptedTokenKeys);
  const tokens = { keys: tokenKeys, issuer, ...given({ audiences, tokenFile, bootstrapTokens }) };
  // As in kube-apiserver: with AlwaysAllow, whoever reaches the port would otherwise be an administrator.
  const anonymous = roles !== null && options.anonymous !== false;
  const authentication = makeAuthentication({ ...tokens, objects, anonymous });

  const localAgents = new LocalAgents();
  const own = { port: 0 };
  const policy = new TargetPolicy({
    ranges: [site.serviceCidr, site.clusterCidr],
    isOwn: (ip, port) => port === own.port && isOwnAddress(ip),
    loopbackServices: options.loopbackServices === true,
  });
  const agents = options.agents ?? localAgents;
  const dialer = new TargetDialer(objects, agents, policy);
  const addresses = new ServiceAddresses(objects, dialer);
  const guards = [
    ...(options.enableAdmission?.includes(OWNER_GUARD) ? [ownerGuard(authorizer, kinds)] : []),
    ...(options.allowsPrivileged === false ? [noPrivileged] : []),
    signerGuard(authorizer, options.disableAdmission),
    policyParamsGuard(authorizer, kinds, objects),
    ...(roles === null ? [] : [new RbacEscalation(roles)]),
    claimStatusGuard(authorizer),
    impliedCreateGuard(authorizer),
  ];
  const services = webhookServices(addresses, dialer);
  const webhooks = new WebhookClient(services);
  const disabled = options.disableAdmission ?? [];
  // In a cluster a controller does this.
  const notesPolicyTypes = options.controllers?.includes('*') === true && options.kubernetesBin === undefined;
  onClose(
    plugAdmission(admission, {
      kinds,
      resources,
      cached,
      live: objects,
      authorizer,
      guards,
      services,
      disabled,
      now,
      notesPolicyTypes,
    }),
  );
  const repairs = {
    allocators,
    ranges: serviceRanges(ranges),
    services: resources.of(kinds.findResource('', 'services')!),
    now,
  };
  return {
    ...{ kinds, resources, objects, cached, admission, rbac, authorizer, authentication, tokenKeys, issuer },
    ...{ agents, localAgents, own, dialer, addresses, repairs, webhooks },
  };
}

/** Starts the server, and creates the objects that every cluster has. */
export async function openApi(
  options: KubeOptions,
  { client, registry }: Awaited<ReturnType<typeof openStore>>,
  site: Site,
  access: Awaited<ReturnType<typeof openAccess>>,
  checks: readonly HealthCheck[],
  onClose: OnClose,
) {
  const { log, serverCert } = options;
  const { bindAddress, address, pki } = site;
  const { kinds, resources, rbac, authentication, authorizer, own } = access;
  const now = Date.now;
  const onError = (error: unknown): void => log.warn('APIServices could not be updated', { error: String(error) });
  const services = new ApiServices({ resources, kinds, now, onError });
  onClose(() => services.stop());
  const definitions = new DefinitionController({
    resources,
    kinds,
    webhooks: access.webhooks,
    close: (dir) => registry.close(dir),
    endWatches: (dir) => registry.endWatches(dir),
    onKindsChanged() {
      access.cached.dropUnserved();
      void services.sync();
    },
    log,
  });
  onClose(() => definitions.stop());
  const storeOf = (kind: Kind): ObjectStore => registry.store(storeSpecOf(kind));
  const advertised = (): string => `${localHost(address)}:${own.port}`;
  const clientCa = pki.ca.cert + (options.clientCa ?? '');
  const server = openServer({
    ...access,
    parts: {
      ...access,
      storeOf,
      whenServed: (name) => definitions.whenServed(name),
      authenticate: authentication.authenticate,
      virtual: new Map([...authentication.handlers, ...authorizationReviews(authorizer)]),
      now,
    },
    checks: [
      {
        name: 'etcd',
        check: async (endpoint) => (endpoint === 'livez' && options.isStoreLost?.() ? undefined : registry.healthy()),
      },
      ...checks,
    ],
    services,
    kubeletAccess: {
      cert: options.kubeletCert ?? pki.kubeletClient.cert,
      key: options.kubeletKey ?? pki.kubeletClient.key,
      ca: options.kubeletCa === true ? pki.ca.cert : options.kubeletCa,
      addressTypes: options.kubeletAddressTypes,
    },
    proxyCert: pki.frontProxyClient.cert,
    proxyKey: pki.frontProxyClient.key,
    advertised,
    peerCa: pki.ca.cert + (serverCert ?? ''),
    peerName: serverCert === undefined ? 'kubernetes.default.svc' : options.externalHostname,
    host: bindAddress,
    port: options.port ?? 6443,
    cert: serverCert ?? pki.server.cert,
    key: options.serverKey ?? pki.server.key,
    clientCa: clientCa + pki.frontProxyCa.cert,
    authorities: new CertificateAuthorities({ client: clientCa, frontProxy: pki.frontProxyCa.cert }),
    maxConnections: CONNECTIONS_MAX,
    ui: options.ui ?? true,
    maxInflight: options.maxInflight ?? 400,
    maxMutatingInflight: options.maxMutatingInflight ?? 200,
    log,
  });
  client.observer = server.observeStore;
  own.port = await site.listen(server).catch((err: NodeJS.ErrnoException) => {
    if (err.code !== 'EADDRINUSE') throw err;
    const taken = `${bindAddress}:${options.port ?? 6443}`;
    throw new KubeConfigError(`another program has ${taken}; --secure-port=0 picks a free port`);
  });
  onClose(() => server.stop(GRACE_MS));
  const { port } = own;
  const builtIns: BootstrapOptions = {
    ...site,
    kinds,
    resources,
    storeOf,
    now,
    port,
    clientCa,
    frontProxyCa: pki.frontProxyCa.cert,
    publishesEndpoints: options.publishesEndpoints ?? true,
  };
  // A webhook may reject a built-in object, or the object may be unreadable. Only a running server can help with that.
  const warnOfObject = (err: unknown): void => {
    if (!(err instanceof ApiError) || err.code >= 503) throw err;
    log.warn('a built-in object could not be created or updated', { error: err.message });
  };
  await bootstrap(builtIns, warnOfObject);
  onClose(startAllocationRepairs(access.repairs, log));
  const repairRoles = () => bootstrapRbac(kinds, resources);
  let unfinished: typeof repairRoles | undefined;
  if (rbac !== null) {
    await repairRoles().catch((err) => {
      warnOfObject(err);
      unfinished = repairRoles;
    });
    await rbac.start().whenSynced(SYNC_MS);
  }
  await definitions.start(SYNC_MS);
  await services.start(SYNC_MS);
  server.probe();
  onClose(startRestoring(builtIns, REAL_CLOCK, log, unfinished));
  return { server, port, advertised };
}

/** Waits for the store, whose members may still be starting. @throws Error with the reason if none answers */
async function reachable(registry: Registry, log: Logger): Promise<void> {
  const until = performance.now() + STORE_WAIT_MS;
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await registry.healthy();
    } catch (err) {
      const { code, cause = err } = err as ApiError;
      const error = (cause as Error).message;
      // Retries cannot fix wrong credentials.
      if (code < 503 || performance.now() >= until) throw new Error(`the store does not answer: ${error}`);
      if (isFirst) log.warn('waiting for the store', { error });
    }
  }
}

function mustBe(done: boolean): void {
  if (!done) throw new Error('not finished');
}
