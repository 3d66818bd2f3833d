/** Asks the members, with root's certificate. All requests only read. */
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import type { CheckRestartResponse } from '../../../base/wire/index.js';
import { Keel } from '../../../base/wire/index.js';
import type { MembersResult, StatusResult, TlsOptions } from '../../../client/index.js';
import { KeelClient } from '../../../client/index.js';
import { requestMember } from '../../../cluster/member-request.js';
import type { Cluster, Member } from '../cluster.js';
import { clientUrl } from '../cluster.js';
import type { Folder } from '../folder.js';
import { OPERATOR } from '../folder.js';
import { listIn } from '../member-config.js';
import { rootPassword } from '../root-password.js';

const TIMEOUT_MS = 10_000;
/** A member waits up to 10 s for each of its peers, for all of them at once. */
const RESTART_TIMEOUT_MS = 30_000;
/** How long the members may take to follow a new list, and to upload the newest write. */
const SETTLE_MS = 15_000;

export interface MemberState {
  readonly status: StatusResult;
  readonly members: MembersResult['members'];
  readonly hasAuthentication: boolean;
}

export interface MetricsPage {
  readonly text: string;
  /** The serial number of the certificate with which the page was served. */
  readonly serial: string;
}

/** What one member has answered. A member without a quorum has no state, but still has its metrics. */
export interface Observation {
  readonly name: string;
  readonly url: string;
  readonly state: MemberState | Error;
  readonly metrics: MetricsPage | Error;
}

export interface Observations {
  readonly members: readonly Observation[];
  /** The cluster's ID and revision when the check began; undefined if no member served. */
  readonly header: StatusResult['header'] | undefined;
  /** Whether the backup still lacks a write from before the check. Changes of users and leases make no revision. */
  readonly isBackupLate: boolean;
  /** Why root cannot log in with the folder's password; null if it can, or if that was not tried. */
  readonly loginError: Error | null;
}

export async function observe(folder: Folder, cluster: Cluster): Promise<Observations> {
  const askAll = () => Promise.all(cluster.members.map((member) => ask(folder, member)));
  const began = performance.now();
  const elapsedMs = (): number => performance.now() - began;
  let members = await askAll();
  const [header] = members.flatMap(({ state }) => (state instanceof Error ? [] : [state.status.header]));
  const isBackupLate = (): boolean => backupLagMs(members) > elapsedMs();
  while (header !== undefined && (isBackupLate() || !isSettled(members, header.revision)) && elapsedMs() < SETTLE_MS) {
    await sleep(1000);
    members = await askAll();
  }
  return { members, header, isBackupLate: isBackupLate(), loginError: await tryLogin(folder, members) };
}

/** Takes the smallest lag, since the other members hear of an upload later. */
function backupLagMs(members: readonly Observation[]): number {
  const lags = members.flatMap((member) => samplesOf(member, 'keel_backup_lag_seconds')).map(({ value }) => value);
  return lags.length === 0 ? 0 : 1000 * Math.min(...lags);
}

async function tryLogin(folder: Folder, members: readonly Observation[]): Promise<Error | null> {
  const password = rootPassword(folder);
  const serving = members.find(({ state }) => !(state instanceof Error) && state.hasAuthentication);
  if (!password || serving === undefined) return null;
  const client = new KeelClient({ ...optionsFor(serving.url, folder), auth: { name: 'root', password } });
  try {
    await client.get('\0', { countOnly: true });
    return null;
  } catch (err) {
    return err as Error;
  } finally {
    await client.close();
  }
}

function isSettled(members: readonly Observation[], revision: number): boolean {
  const uploaded = members.flatMap((member) => samplesOf(member, 'keel_backup_revision'));
  const isUploaded = uploaded.length === 0 || uploaded.some(({ value }) => value >= revision);
  return isUploaded && members.every((member) => listMismatchOf(member) === undefined);
}

export function listMismatchOf(member: Observation): string | undefined {
  return samplesOf(member, 'keel_members_file_mismatch').find(({ value }) => value > 0)?.labels.reason;
}

export function samplesOf({ metrics }: Observation, name: string): { labels: Record<string, string>; value: number }[] {
  if (metrics instanceof Error) return [];
  const lines = metrics.text.matchAll(new RegExp(`^${name}(?:\\{(.*)\\})? (\\S+)$`, 'gm'));
  return [...lines].map(([, labels = '', value]) => {
    const pairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)];
    const unescaped = pairs.map(([, label, quoted = '']) => [label, quoted.replace(/\\(["\\])/g, '$1')]);
    return { labels: Object.fromEntries(unescaped), value: Number(value) };
  });
}

async function ask(folder: Folder, member: Member): Promise<Observation> {
  const [url = clientUrl(member)] = listIn(folder.configOf(member.name), 'advertise-client-urls');
  const asValue = (err: Error): Error => err;
  const [state, metrics] = await Promise.all([
    stateAt(url, folder).catch(asValue),
    metricsAt(url, folder).catch(asValue),
  ]);
  return { name: member.name, url, state, metrics };
}

function rootTls(folder: Folder): TlsOptions {
  const read = (name: string): Buffer => {
    const pem = folder.read(`${OPERATOR}/${name}`);
    if (pem === null) throw new Error(`${OPERATOR}/${name} is missing`);
    return Buffer.from(pem);
  };
  return { ca: read('ca.crt'), cert: read('root.crt'), key: read('root.key') };
}

function optionsFor(url: string, folder: Folder) {
  return { endpoints: url, tls: rootTls(folder), dialTimeoutMs: TIMEOUT_MS, requestTimeoutMs: TIMEOUT_MS };
}

async function stateAt(url: string, folder: Folder): Promise<MemberState> {
  const client = new KeelClient(optionsFor(url, folder));
  try {
    // The list is linearizable, so it shows that the member has a quorum, and the revision after it is current.
    const { members } = await client.cluster.memberList();
    return {
      members,
      status: await client.maintenance.status(),
      hasAuthentication: (await client.auth.status()).enabled,
    };
  } finally {
    await client.close();
  }
}

export async function askAboutRestart(url: string, folder: Folder): Promise<CheckRestartResponse> {
  const client = new KeelClient(optionsFor(url, folder));
  const { path, request, response } = Keel.CheckRestart;
  try {
    return await client.caller.call(path, request.encode({}), response, 'read', { timeoutMs: RESTART_TIMEOUT_MS });
  } finally {
    await client.close();
  }
}

async function metricsAt(url: string, folder: Folder): Promise<MetricsPage> {
  const response = await requestMember(new URL('/metrics', url), { timeoutMs: TIMEOUT_MS, tls: rootTls(folder) });
  const serial = (response.socket as TLSSocket).getPeerCertificate().serialNumber;
  const page = await text(response);
  if (response.statusCode !== 200) throw new Error(`/metrics responds with status ${response.statusCode}`);
  return { text: page, serial };
}
