import type { Login } from './login.js';
import { endLogin, login } from './login.js';

/** Refusal by the server, with its HTTP status; 0: it did not answer. */
export class KubeError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export const NO_RESPONSE = 'The server does not respond.';
export const YAML = 'application/yaml';

export interface Asked {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly accept?: string;
  readonly type?: string;
  readonly body?: string;
  readonly signal?: AbortSignal;
}

/**
 * The request and its response end with the login.
 * @throws KubeError
 */
export async function call(path: string, asked: Asked = {}, as: Login | null = login.peek()): Promise<Response> {
  if (as === null) throw new KubeError(401, 'You are not logged in.');
  const { method = 'GET', accept = 'application/json', type, body = null } = asked;
  const headers: Record<string, string> = { Accept: accept };
  if (type !== undefined) headers['Content-Type'] = type;
  if (as.token !== '') headers.Authorization = `Bearer ${as.token}`;
  const signal = asked.signal === undefined ? as.end.signal : AbortSignal.any([as.end.signal, asked.signal]);
  const response = await fetch(path, { method, headers, body, signal, cache: 'no-store' }).catch(() => {
    throw new KubeError(0, NO_RESPONSE);
  });
  if (response.ok) return response;
  const message = await messageOf(response);
  if (response.status === 401 && as === login.peek()) endLogin('The server no longer accepts your token.');
  throw new KubeError(response.status, message);
}

export async function getJson<T>(path: string, accept?: string): Promise<T> {
  return (await (await call(path, accept === undefined ? {} : { accept })).json()) as T;
}

/**
 * A request for YAML also gets its error in YAML, which the page cannot read. So a failed request is repeated for JSON.
 * @param asked a read or a dry run
 */
export async function getYaml(path: string, asked: Asked = {}): Promise<string> {
  const as = login.peek();
  try {
    return await (await call(path, { ...asked, accept: YAML }, as)).text();
  } catch (err) {
    await call(path, asked, as);
    throw err;
  }
}

/** @param protocols subprotocols that the server may choose from. One more carries the token, as browsers send no header. */
export function openSocket(path: string, protocols: readonly string[]): WebSocket {
  const url = new URL(path, location.href);
  url.protocol = url.protocol.replace('http', 'ws');
  const token = login.peek()?.token ?? '';
  const encoded = btoa(token).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  const carrier = token === '' ? [] : [`base64url.bearer.authorization.k8s.io.${encoded}`];
  return new WebSocket(url, [...protocols, ...carrier]);
}

async function messageOf(response: Response): Promise<string> {
  const type = response.headers.get('Content-Type') ?? '';
  const text = await response.text().catch(() => '');
  const unexplained = `The server responded with status ${response.status}.`;
  if (type.startsWith('text/plain')) return text.trim() || unexplained;
  try {
    return (JSON.parse(text) as { message: string }).message.replace(/\s+/g, ' ').trim() || unexplained;
  } catch {
    return unexplained;
  }
}
