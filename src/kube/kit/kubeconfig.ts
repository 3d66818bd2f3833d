import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { parse } from 'yaml';
import { readPem, readText } from '../../base/util/files/text-file.js';
import { given } from '../../base/util/objects/given.js';
import type { ApiClientOptions } from './http-client.js';
import type { ExecPlugin } from './login.js';

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';

export interface ClusterAccess extends ApiClientOptions {
  /** Namespace of the context or of the pod; absent if the context names none. */
  readonly namespace?: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** A cluster, user or context. Its paths are relative to `file`. */
interface Entry {
  readonly file: string;
  readonly fields: Fields;
}

/**
 * Finds a cluster as kubectl does: in `files`, else in KUBECONFIG, else in ~/.kube/config; and if those two hold none,
 * through the service account of the pod that this process runs in.
 * @param files a path, or a list of them as in KUBECONFIG. The first file that has a name or a current context wins
 * @param contextName default: the current context
 * @throws Error that names the missing file or entry
 */
export function fromKubeconfig(files?: string, contextName?: string): ClusterAccess {
  const { KUBECONFIG, KUBERNETES_SERVICE_HOST } = process.env;
  const list = files || KUBECONFIG || homeConfig();
  const isSearch = !files || files === KUBECONFIG;
  const paths = existsSync(list) ? [list] : list.split(delimiter);
  const configs = paths.filter((path) => existsSync(path) || (!isSearch && paths.length === 1)).map(load);
  const wanted = contextName || configs.map(({ fields }) => fields['current-context']).find(Boolean);
  if (wanted === undefined && isSearch && KUBERNETES_SERVICE_HOST) return fromServiceAccount();
  if (configs.length === 0) {
    const message = `no kubeconfig at ${list}: set KUBECONFIG to the file of a cluster, or run in a pod`;
    throw Object.assign(new Error(message), { code: 'ENOENT' });
  }
  const find = (kind: 'context' | 'cluster' | 'user', name: unknown): Entry | undefined =>
    configs.flatMap(({ file, fields }) =>
      listOf(fields[`${kind}s`])
        .filter((item) => item.name === name)
        .map((item) => ({ file, fields: (item[kind] ?? {}) as Fields })),
    )[0];
  const context = find('context', wanted)?.fields;
  if (context === undefined) {
    const wayOut = wanted === undefined ? '; choose one with "kubectl config use-context"' : '';
    throw new Error(`${list}: no context ${JSON.stringify(wanted ?? '')}${wayOut}`);
  }
  const cluster = find('cluster', context.cluster);
  if (cluster === undefined) throw new Error(`${list}: no cluster ${JSON.stringify(context.cluster)}`);
  if (!cluster.fields.server) throw new Error(`${cluster.file}: cluster "${context.cluster}" has no server`);
  const user = find('user', context.user) ?? { file: cluster.file, fields: {} };
  return { ...accessOf(cluster, user), ...given({ namespace: text(context.namespace) }) };
}

/**
 * Reaches the cluster of the pod that this process runs in. The client follows the rotation of the token.
 * @param folder where the service account is mounted
 */
export function fromServiceAccount(folder = SERVICE_ACCOUNT): ClusterAccess {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = process.env;
  if (!host) throw new Error('not in a pod: KUBERNETES_SERVICE_HOST is not set');
  const [token, ca, namespace] = [join(folder, 'token'), join(folder, 'ca.crt'), join(folder, 'namespace')];
  if (!existsSync(token)) throw new Error(`the pod has no ${token}: is automountServiceAccountToken false?`);
  return {
    server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
    ...tokenOf(token),
    ...(existsSync(ca) && { ca: readPem(ca) }),
    ...(existsSync(namespace) && { namespace: readText(namespace).trim() }),
  };
}

/** kubectl prefers HOME on Windows too, if it has a kubeconfig. */
function homeConfig(): string {
  const [first, second] = [process.env.HOME || homedir(), homedir()].map((home) => join(home, '.kube', 'config'));
  return existsSync(first!) ? first! : second!;
}

function load(file: string): Entry {
  const content = readText(file);
  try {
    return { file: resolve(file), fields: parse(content, { merge: true }) ?? {} };
  } catch (err) {
    throw new Error(`${file}: ${(err as Error).message}`, { cause: err });
  }
}

function accessOf(cluster: Entry, user: Entry): ApiClientOptions {
  const ca = pemOf(cluster, 'certificate-authority');
  const cert = pemOf(user, 'client-certificate');
  const insecureSkipTlsVerify = cluster.fields['insecure-skip-tls-verify'] === true || undefined;
  const tlsServerName = text(cluster.fields['tls-server-name']);
  const address = String(cluster.fields.server);
  const server = address.includes('://')
    ? address
    : `${ca || cert || insecureSkipTlsVerify ? 'https' : 'http'}://${address}`;
  const tokenFile = pathOf(user, 'tokenFile');
  const provider = user.fields['auth-provider'] as { config?: Fields } | undefined;
  if (provider) process.emitWarning(`${user.file}: tokens of an auth-provider are not renewed; use an exec plug-in`);
  const proxyUrl = text(cluster.fields['proxy-url']);
  const token = text(user.fields.token) ?? text(provider?.config?.['id-token']);
  const extension = listOf(cluster.fields.extensions).find(({ name }) => name === 'client.authentication.k8s.io/exec');
  const exec = execOf(user, {
    server,
    'tls-server-name': tlsServerName,
    'insecure-skip-tls-verify': insecureSkipTlsVerify,
    'certificate-authority-data': ca?.toString('base64'),
    'proxy-url': proxyUrl,
    config: extension?.extension,
  });
  return {
    server,
    ...given({ ca, cert, key: pemOf(user, 'client-key'), insecureSkipTlsVerify, tlsServerName }),
    ...given({ token, exec, proxyUrl, headers: headersOf(user.fields) }),
    ...(tokenFile !== undefined && tokenOf(tokenFile)),
  };
}

function tokenOf(path: string): Pick<ApiClientOptions, 'token' | 'tokenFile'> {
  const token = readText(path).trim();
  return { token, tokenFile: { path, token } };
}

function execOf(user: Entry, cluster: Fields): ExecPlugin | undefined {
  const exec = user.fields.exec as Fields | null | undefined;
  if (!exec) return undefined;
  const [command, apiVersion] = [text(exec.command), text(exec.apiVersion)];
  if (command === undefined || apiVersion === undefined) {
    throw new Error(`${user.file}: the exec of a user needs a command and an apiVersion`);
  }
  return {
    // A bare name is looked up on PATH.
    command: basename(command) === command ? command : resolve(dirname(user.file), command),
    apiVersion,
    args: Array.isArray(exec.args) ? exec.args.map(String) : [],
    env: Object.fromEntries(listOf(exec.env).map(({ name, value }) => [name, String(value ?? '')])),
    ...given({ installHint: text(exec.installHint) }),
    ...(exec.provideClusterInfo === true && { cluster }),
  };
}

/** Impersonation, and a password. */
function headersOf(user: Fields): ApiClientOptions['headers'] {
  const extra = Object.entries(user['as-user-extra'] ?? {});
  const password = Buffer.from(`${user.username}:${user.password ?? ''}`).toString('base64');
  const headers = given({
    authorization: text(user.username) && `Basic ${password}`,
    'impersonate-user': text(user.as),
    'impersonate-uid': text(user['as-uid']),
    'impersonate-group': (user['as-groups'] ?? undefined) as string[] | undefined,
    ...Object.fromEntries(extra.map(([key, values]) => [`impersonate-extra-${encodeURIComponent(key)}`, values])),
  });
  return Object.keys(headers).length === 0 ? undefined : headers;
}

function pemOf(entry: Entry, name: string): Buffer | undefined {
  const [inline, path] = [text(entry.fields[`${name}-data`]), pathOf(entry, name)];
  return inline !== undefined ? Buffer.from(inline, 'base64') : path !== undefined ? readPem(path) : undefined;
}

function pathOf({ file, fields }: Entry, name: string): string | undefined {
  const path = text(fields[name]);
  return path && resolve(dirname(file), path);
}

/** An empty string counts as absent, as in kubectl. */
function text(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}

function listOf(value: unknown): Fields[] {
  return Array.isArray(value) ? value.filter(Boolean) : [];
}
