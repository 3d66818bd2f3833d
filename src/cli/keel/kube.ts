import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { JsonLogger } from '../../base/env/logs/json-logger.js';
import { readPem, readText } from '../../base/util/files/text-file.js';
import type { LogLevel } from '../../base/util/interfaces/log.js';
import { shellWord } from '../../base/util/text/shell-word.js';
import { SERVES, SUPERVISED } from '../../cluster/member-channel.js';
import type { MemberConfig } from '../../index.js';
import { KUBERNETES_VERSION } from '../../kube/api/types/version.js';
import { isLoopbackAddress } from '../../kube/apiserver/http/proxy/address-guard.js';
import type { AuthorizationMode, KubeOptions, LeaseTiming, RunningKube } from '../../kube/app/index.js';
import { KubeConfigError, startKube } from '../../kube/app/index.js';
import { fitTo } from '../../tools/terminal/fit.js';
import { TERMINAL_STOP_SIGNALS } from '../../tools/terminal/stop-signals.js';
import { withProgramPaths } from '../common/hints.js';
import { outliveReaders } from './closed-pipes.js';
import type { Parsed } from './flags/flag-set.js';
import { FlagValueError, parseLine, UsageError } from './flags/flag-set.js';
import { acceptedKubeFlags, BACKUP_FLAGS, kubeUsage } from './kube/kube-flags.js';
import { printJoinCommand } from './kube/kube-join.js';
import type { EmbeddedStore } from './kube/kube-store.js';
import { startEmbeddedStore } from './kube/kube-store.js';
import { ensureStoreKey, storeKeyIn } from './kube/store-key.js';

/** Random factor by which attempts to lead are spread, as in Kubernetes leader election. */
const JITTER = 1.2;

const controllerProgram = new URL('./kube-controllers.js', import.meta.url);

/** `keel kube …`. Sets the process's exit status; returns when it has stopped. */
export async function kubeCommand(args: readonly string[]): Promise<void> {
  if (args[0] === 'join-command') return printJoinCommand(args.slice(1));
  if (args.some((arg) => arg === '-h' || arg === '--help')) return void process.stdout.write(kubeUsage());
  if (args.includes('--version')) return void process.stdout.write(`Kubernetes ${KUBERNETES_VERSION.gitVersion}\n`);
  outliveReaders();
  const settings = readSettings(args, (text) => process.stderr.write(text));
  if (typeof settings === 'number') process.exitCode = settings;
  else await run(settings);
}

/** @returns the exit status if the flags are wrong, after printing why */
function readSettings(args: readonly string[], print: (text: string) => void): Settings | number {
  try {
    return settingsOf(parseLine(acceptedKubeFlags, args));
  } catch (err) {
    if (!(err instanceof UsageError) && !(err instanceof FlagValueError) && !(err instanceof KubeConfigError))
      throw err;
    print(withProgramPaths(`Error: ${unknownFlag(err.message)}\n\nUse "keel kube --help" for the flags there are.\n`));
    return err instanceof KubeConfigError ? 1 : 2;
  }
}

/** Words the error of an unknown flag as kubectl and kube-apiserver do. */
function unknownFlag(message: string): string {
  return message.replace(/^flag provided but not defined: -(.*)/, 'unknown flag: --$1');
}

interface Settings {
  readonly options: Omit<KubeOptions, 'endpoints' | 'log'>;
  /** Members of the store; empty for an embedded one. */
  readonly endpoints: readonly string[];
  readonly embeddedUrl: string;
  /** Settings of the embedded member's backup. */
  readonly backup: Partial<MemberConfig>;
  readonly level: LogLevel;
  /** Warnings about flags without effect. */
  readonly notes: readonly string[];
}

/** @throws KubeConfigError for unreadable files and invalid ranges */
function settingsOf({ values, given: told }: Parsed): Settings {
  const text = (name: string): string => values.get(name) as string;
  const list = (name: string): string[] =>
    text(name)
      .split(',')
      .map((part) => part.trim())
      .filter(Boolean);
  const file = (name: string): string | undefined => (text(name) === '' ? undefined : read(name, text(name)));
  const pair = (a: string, b: string): void => {
    if ((text(a) === '') !== (text(b) === '')) throw new KubeConfigError(`--${a} and --${b} must be given together`);
  };
  for (const { name, unbuilt } of acceptedKubeFlags) {
    if (unbuilt !== undefined && told.has(name)) throw new UsageError(`--${name} is not supported: ${unbuilt}`);
  }
  pair('tls-cert-file', 'tls-private-key-file');
  pair('etcd-certfile', 'etcd-keyfile');
  pair('kubelet-client-certificate', 'kubelet-client-key');
  const signingMs = values.get('cluster-signing-duration') as number;
  if (signingMs <= 0) throw new KubeConfigError('--cluster-signing-duration must be greater than 0');
  const encryptionConfig = file('encryption-provider-config');
  // The cluster's own authority does not exist before the first start.
  const isOwnCa = resolve(text('kubelet-certificate-authority')) === resolve(text('data-dir'), 'pki', 'ca.crt');
  const kubeletCa = isOwnCa || file('kubelet-certificate-authority');
  if (typeof kubeletCa === 'string' && !kubeletCa.includes('-----BEGIN CERTIFICATE-----')) {
    throw new KubeConfigError('--kubelet-certificate-authority: the file holds no certificate in PEM');
  }
  const addressTypes = list('kubelet-preferred-address-types');
  const storeTls = {
    ...bufferOf('ca', file('etcd-cafile')),
    ...bufferOf('cert', file('etcd-certfile')),
    ...bufferOf('key', file('etcd-keyfile')),
  };
  const [user = '', ...password] = text('etcd-user').split(':');
  const audiences = list('api-audiences');
  // Defaults of these flags depend on the kind of node, so only given values count.
  const chosen = (name: string): string => (told.has(name) ? text(name) : '');
  const certDir = text('cert-dir');
  const ownCert = text('tls-cert-file') === '' && certDir !== '' && existsSync(join(certDir, 'apiserver.crt'));
  const fromCertDir = (flag: string, name: string) => (ownCert ? read('cert-dir', join(certDir, name)) : file(flag));
  // The name of a single file may have a comma.
  const keyFiles = text('service-account-key-file');
  const tokenKeys = (existsSync(keyFiles) ? [keyFiles] : list('service-account-key-file')).flatMap(
    (path) => read('service-account-key-file', path).match(PEM_BLOCK) ?? [],
  );
  const [issuer = '', ...otherIssuers] = list('service-account-issuer');
  const isLikeEnvtest =
    isLoopbackAddress(text('bind-address')) &&
    list('controllers').length === 0 &&
    values.get('nodes') === 0 &&
    text('node') === '';
  const unsafeSysctls = list('allowed-unsafe-sysctls');
  const backupFlags = BACKUP_FLAGS.filter(({ name }) => told.has(name));
  if (backupFlags[0] !== undefined && text('etcd-servers') !== '') {
    throw new KubeConfigError(
      `--${backupFlags[0].name} is for the embedded store; give it to the members in --etcd-servers`,
    );
  }
  const mutatingPolicies =
    isOn(list('feature-gates'), ...POLICY_GATES) &&
    isOn(list('runtime-config'), 'admissionregistration.k8s.io/v1beta1', 'api/beta', 'api/all');
  return {
    endpoints: list('etcd-servers'),
    embeddedUrl: text('embedded-client-url'),
    backup: Object.fromEntries(backupFlags.map(({ name, config }) => [config, values.get(name)])),
    level: text('log-level') as LogLevel,
    notes: [
      ...acceptedKubeFlags.flatMap(({ name, inert }) =>
        inert !== undefined && told.has(name) ? [`--${name} has no effect here: ${inert}`] : [],
      ),
      ...list('feature-gates')
        .filter((gate) => !(mutatingPolicies && isOn([gate], ...POLICY_GATES)))
        .map(
          (gate) => `--feature-gates=${gate} has no effect here: Keel has the default gates of its Kubernetes version`,
        ),
      ...list('runtime-config')
        .filter((setting) => /alpha|beta|api\/all/.test(setting) && !isOff(setting))
        .filter((setting) => !(mutatingPolicies && setting.startsWith('admissionregistration.k8s.io/v1beta1')))
        .map((setting) => `--runtime-config=${setting} adds no alpha or beta kinds here: Keel has the stable ones`),
      ...list('runtime-config')
        .filter((setting) => STABLE_VERSION.test(setting) && isOff(setting))
        .map((setting) => `--runtime-config=${setting} has no effect here: all stable versions are always served`),
      ...otherIssuers.map((other) => `--service-account-issuer=${other} has no effect here: the first issuer counts`),
    ],
    options: {
      ...(Object.keys(storeTls).length === 0 ? {} : { storeTls }),
      ...(user === '' ? {} : { storeAuth: { name: user, password: password.join(':') } }),
      prefix: text('etcd-prefix').replace(/\/+$/, ''),
      compactionIntervalMs: values.get('etcd-compaction-interval') as number,
      dataDir: certDir === '' || told.has('data-dir') ? text('data-dir') : join(certDir, 'keel'),
      ...given('kubeconfig', text('kubeconfig')),
      bindAddress: text('bind-address'),
      port: portList('secure-port', [String(values.get('secure-port'))])[0] as number,
      ...given('advertiseAddress', text('advertise-address')),
      ...given('externalHostname', text('external-hostname')),
      ...given('serviceCidr', chosen('service-cluster-ip-range')),
      ...given('clusterCidr', chosen('cluster-cidr')),
      nodePorts: portRange(text('service-node-port-range')),
      ingressHttpPorts: portList('ingress-http-port', list('ingress-http-port')),
      ingressHttpsPorts: portList('ingress-https-port', list('ingress-https-port')),
      ...given('tokenFile', file('token-auth-file')),
      ...given('clientCa', file('client-ca-file')),
      ...given('serverCert', fromCertDir('tls-cert-file', 'apiserver.crt')),
      ...given('serverKey', fromCertDir('tls-private-key-file', 'apiserver.key')),
      // An empty file is refused later; dropped here, it would leave Secrets plain.
      ...(encryptionConfig === undefined ? {} : { encryptionConfig }),
      bootstrapTokens: values.get('enable-bootstrap-token-auth') as boolean,
      ...given('kubeletCert', file('kubelet-client-certificate')),
      ...given('kubeletKey', file('kubelet-client-key')),
      ...(kubeletCa === undefined ? {} : { kubeletCa }),
      ...(addressTypes.length === 0 ? {} : { kubeletAddressTypes: addressTypes }),
      approvesServing: values.get('approve-kubelet-serving-certificates') as boolean,
      signingMs,
      authorization: authorizationOf(list('authorization-mode')),
      anonymous: values.get('anonymous-auth') as boolean,
      issuer,
      ...given('tokenKey', file('service-account-signing-key-file')),
      ...(tokenKeys.length > 0 ? { acceptedTokenKeys: tokenKeys } : {}),
      ...(audiences.length === 0 ? {} : { audiences }),
      enableAdmission: list('enable-admission-plugins'),
      disableAdmission: list('disable-admission-plugins'),
      ...(mutatingPolicies && { mutatingPolicies }),
      allowsPrivileged: values.get('allow-privileged') as boolean,
      loopbackServices: told.has('allow-loopback-services')
        ? (values.get('allow-loopback-services') as boolean)
        : isLikeEnvtest,
      publishesEndpoints: text('endpoint-reconciler-type') !== 'none',
      eventTtlMs: values.get('event-ttl') as number,
      ui: values.get('ui') as boolean,
      maxInflight: values.get('max-requests-inflight') as number,
      maxMutatingInflight: values.get('max-mutating-requests-inflight') as number,
      controllers: list('controllers'),
      ...given('kubernetesBin', text('kubernetes-bin')),
      leaderElection: electionOf(values),
      ...nodeTimes(values),
      nodes: values.get('nodes') as number,
      ...given('nodeName', chosen('node-name')),
      ...(text('node') === 'process' ? { node: 'process' as const } : {}),
      podNetwork: text('pod-network') as 'auto' | 'own' | 'machine',
      ...given('images', text('images')),
      ...(unsafeSysctls.length > 0 && { unsafeSysctls }),
    },
  };
}

/** Matches a setting of --runtime-config that includes stable versions: `api/all=`, `v1=`, `batch/v1/jobs=`. */
const STABLE_VERSION = /^api\/(all|ga)\b|(^|\/)v\d+(\/|=|$)/;
const isOff = (setting: string): boolean => /=\s*(false|f|0)$/i.test(setting);

const POLICY_GATES = ['MutatingAdmissionPolicy', 'AllBeta'];

/** Reads a list of `NAME=true`. @param names the first one that the list has decides */
function isOn(settings: readonly string[], ...names: string[]): boolean {
  const values = new Map(
    settings
      .map((setting) => setting.split('=').map((part) => part.trim()) as [string, string?])
      .map(([name, value = 'true']) => [name, value]),
  );
  return /^(true|t|1)$/i.test(names.map((name) => values.get(name)).find((value) => value !== undefined) ?? '');
}

const PEM_BLOCK = /-----BEGIN [^-]+-----[^-]+-----END [^-]+-----/g;

/** @throws UsageError */
function authorizationOf(modes: readonly string[]): AuthorizationMode {
  if (modes.length === 0 || modes.some((mode) => !['Node', 'RBAC', 'AlwaysAllow'].includes(mode))) {
    throw new UsageError(`invalid value "${modes}" for flag -authorization-mode: choose RBAC or AlwaysAllow`);
  }
  return modes.includes('AlwaysAllow') ? 'AlwaysAllow' : 'RBAC';
}

/** @throws KubeConfigError for times that would allow two leaders or none */
function electionOf(values: Parsed['values']): LeaseTiming {
  const of = (name: string): number => values.get(`leader-elect-${name}`) as number;
  const [leaseMs, renewDeadlineMs, retryMs] = [of('lease-duration'), of('renew-deadline'), of('retry-period')];
  if (leaseMs <= renewDeadlineMs) {
    throw new KubeConfigError('--leader-elect-lease-duration must be greater than --leader-elect-renew-deadline');
  }
  if (retryMs <= 0 || renewDeadlineMs <= retryMs * JITTER) {
    throw new KubeConfigError(
      `--leader-elect-renew-deadline must be greater than ${JITTER} times --leader-elect-retry-period, and that than 0`,
    );
  }
  return { leaseMs, renewDeadlineMs, retryMs };
}

/** @throws KubeConfigError for times that would lose a node between two of its reports */
function nodeTimes(values: Parsed['values']): { nodeGraceMs: number; nodeStatusMs: number } {
  const nodeGraceMs = values.get('node-monitor-grace-period') as number;
  const nodeStatusMs = values.get('node-status-update-frequency') as number;
  if (nodeStatusMs <= 0 || nodeGraceMs < nodeStatusMs * 2) {
    throw new KubeConfigError(
      '--node-monitor-grace-period must be at least twice --node-status-update-frequency, and that greater than 0',
    );
  }
  return { nodeGraceMs, nodeStatusMs };
}

function given<K extends string>(name: K, value: string | undefined): { [P in K]?: string } {
  return value === undefined || value === '' ? {} : ({ [name]: value } as { [P in K]: string });
}

function bufferOf<K extends string>(name: K, text: string | undefined): { [P in K]?: Buffer } {
  return text === undefined ? {} : ({ [name]: Buffer.from(text) } as { [P in K]: Buffer });
}

function read(flag: string, path: string): string {
  try {
    return ['token-auth-file', 'encryption-provider-config'].includes(flag) ? readText(path) : String(readPem(path));
  } catch (err) {
    throw new KubeConfigError(`--${flag}: ${(err as Error).message}`);
  }
}

function portRange(text: string): { first: number; last: number } {
  const match = /^(\d{1,5})-(\d{1,5})$/.exec(text);
  const [first, last] = [Number(match?.[1]), Number(match?.[2])];
  if (match === null || first < 1 || last > 65535 || first > last) {
    throw new KubeConfigError(`--service-node-port-range: ${JSON.stringify(text)} is not a range of ports`);
  }
  return { first, last };
}

function portList(flag: string, ports: readonly string[]): number[] {
  const bad = ports.find((port) => !/^\d{1,5}$/.test(port) || Number(port) > 65535);
  if (bad !== undefined) throw new KubeConfigError(`--${flag}: ${JSON.stringify(bad)} is not a port`);
  return ports.map(Number);
}

/** Adds the key that `keel cluster up --kube` has left in the data directory. --encryption-provider-config takes its place. */
function withStoreKey(options: Settings['options']): Settings['options'] {
  return { ...given('encryptionConfig', storeKeyIn(options.dataDir)), ...options };
}

const ELSEWHERE = 'Is --etcd-servers right? Without it, state is kept in a store of its own below --data-dir.\n';

async function run({ options, endpoints, embeddedUrl, backup, level, notes }: Settings): Promise<void> {
  const startedAt = performance.now();
  const log = new JsonLogger({ level, caller: 'cli/keel/kube.ts' });
  for (const note of notes) log.warn(note);
  let store: EmbeddedStore | null = null;
  let kube: RunningKube;
  // Until this is called a signal ends the process at once, which a start that waits for its store needs.
  let signal: Promise<NodeJS.Signals> | undefined;
  const catchSignals = (): Promise<NodeJS.Signals> =>
    (signal ??= new Promise((resolve) => {
      for (const name of TERMINAL_STOP_SIGNALS) process.on(name, () => resolve(name));
    }));
  const isSupervised = process.env[SUPERVISED] === '1';
  if (isSupervised) {
    const end = () => process.emit('SIGTERM') || process.exit(1);
    if (process.connected) process.once('disconnect', end);
    else end();
  }
  try {
    if (endpoints.length === 0) store = await startEmbeddedStore(options.dataDir, embeddedUrl, backup, log);
    kube = await startKube({
      ...(store === null ? withStoreKey(options) : options),
      ...(store === null ? { endpoints } : { endpoints: ['embedded'], storeDialer: store.member.dialer }),
      isStoreLost: () => store?.member.member.hasLostPath === true,
      log,
      controllerProgram,
      beforeMachineChanges: () => void catchSignals(),
    });
  } catch (err) {
    const { message } = err as Error;
    const isAway = endpoints.length > 0 && message.startsWith('the store does not answer');
    process.stderr.write(`Error: ${message}\n${isAway ? ELSEWHERE : ''}`);
    if (log.enabled('debug')) process.stderr.write(`${(err as Error).stack}\n`);
    await store?.member.stop();
    process.exit(1);
  }
  const stopped = catchSignals();
  // Print this after the signal handlers are set: a program that reads it may send a signal at once.
  process.stdout.write(
    fitTo(
      process.stdout,
      addresses(kube, options, startedAt, store === null ? endpoints.join(',') : 'embedded', store?.notes),
    ),
  );
  if (isSupervised && process.connected) process.send?.(SERVES);
  log.info('stopping', { signal: await stopped });
  // Stop the API first, so that its last requests still reach the store.
  await kube.stop();
  await store?.member.stop();
  process.exit(0);
}

const SIMULATED =
  'keel: pods are simulated and run no program; for real ones, use "keel kube --node=process" without --nodes\n';

function addresses(
  kube: RunningKube,
  { ui: hasPage, nodes = 0 }: Settings['options'],
  startedAt: number,
  store: string,
  notes: readonly string[] = [],
): string {
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(2);
  return (
    `keel: Kubernetes API at ${kube.url}, ready in ${seconds} s; store: ${store}\n` +
    (kube.dns === undefined
      ? ''
      : `keel: DNS at ${kube.dns}, ingress at ${kube.ingress.join(' and ') || 'no port'}\n`) +
    (nodes > 0 ? withProgramPaths(SIMULATED) : '') +
    notes.map((note) => `keel: ${note}\n`).join('') +
    (process.platform === 'win32'
      ? `keel: $env:KUBECONFIG = '${kube.kubeconfig.replaceAll("'", "''")}'\n`
      : `keel: export KUBECONFIG=${shellWord(kube.kubeconfig)}\n`) +
    (hasPage ? 'keel: to look at it, run "kubectl proxy" and open http://127.0.0.1:8001/ui/\n' : '')
  );
}

/** Starts the API beside a local cluster. Null if that fails; the error is printed. */
export async function localKube(
  dataDir: string,
  endpoints: readonly string[],
  flags: readonly string[],
): Promise<RunningKube | null> {
  const startedAt = performance.now();
  try {
    const { options, level } = settingsOf(
      parseLine(acceptedKubeFlags, [`--data-dir=${join(dataDir, 'kube')}`, ...flags]),
    );
    const log = new JsonLogger({ level, caller: 'cli/keel/kube.ts' });
    if (options.storeTls === undefined && options.encryptionConfig === undefined) {
      await ensureStoreKey({ ...options, endpoints });
    }
    const kube = await startKube({ ...withStoreKey(options), endpoints, log, controllerProgram });
    process.stdout.write(fitTo(process.stdout, addresses(kube, options, startedAt, endpoints.join(','))));
    return kube;
  } catch (err) {
    // Here the flags of the API begin with --kube-.
    const message = unknownFlag((err as Error).message).replace(/(?<= )--(?=[a-z])/g, '--kube-');
    process.stderr.write(`Error: ${message}\n`);
    return null;
  }
}

/** The process that stands in for an API server which runs in this one; see envtest-host.ts. */
export interface StandIn {
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
  readonly ended: Promise<void>;
}

/** Runs the API until its stand-in ends. The controllers get no thread, which would need a third more memory. */
export async function hostedKube(args: readonly string[], { out, err, ended }: StandIn): Promise<void> {
  const startedAt = performance.now();
  const settings = readSettings(args, err);
  if (typeof settings === 'number') return;
  const { options, endpoints, level, notes } = settings;
  const log = new JsonLogger({ level, outputs: [err], caller: 'cli/keel/kube.ts' });
  for (const note of notes) log.warn(note);
  try {
    const kube = await startKube({ ...options, endpoints, log });
    out(addresses(kube, options, startedAt, endpoints.join(',')));
    await ended;
    await kube.stop();
  } catch (error) {
    err(`Error: ${(error as Error).message}\n`);
  } finally {
    log.close();
  }
}
