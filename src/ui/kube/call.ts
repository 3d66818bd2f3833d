import { signal } from '@preact/signals';

/** Refusal by the server, with its HTTP status; 0: it did not answer. */
export class KubeError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Whether the server wants a token. Behind `kubectl proxy` it does not. */
export const needsToken = signal(false);

/** Kept in memory only, so that it ends with the tab. */
let token = '';

export function useToken(given: string): void {
  token = given.trim();
  needsToken.value = false;
}

export interface Asked {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly accept?: string;
  readonly type?: string;
  readonly body?: string;
  readonly signal?: AbortSignal;
}

/** @throws KubeError */
export async function call(path: string, asked: Asked = {}): Promise<Response> {
  const { method = 'GET', accept = 'application/json', type, body, signal } = asked;
  const headers: Record<string, string> = { Accept: accept };
  if (type !== undefined) headers['Content-Type'] = type;
  if (token !== '') headers.Authorization = `Bearer ${token}`;
  const init: RequestInit = { method, headers, cache: 'no-store' };
  if (body !== undefined) init.body = body;
  if (signal !== undefined) init.signal = signal;
  const response = await fetch(path, init).catch(() => {
    throw new KubeError(0, 'The server does not respond.');
  });
  if (response.ok) return response;
  const text = await response.text();
  const message = statusMessage(text) || response.statusText;
  if (response.status === 401 || message.includes('"system:anonymous"')) needsToken.value = true;
  throw new KubeError(response.status, message);
}

/** @param protocols subprotocols that the server may choose from. One more carries the token, as browsers send no header. */
export function openSocket(path: string, protocols: readonly string[]): WebSocket {
  const url = new URL(path, location.href);
  url.protocol = url.protocol.replace('http', 'ws');
  const encoded = btoa(token).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  const carrier = token === '' ? [] : [`base64url.bearer.authorization.k8s.io.${encoded}`];
  return new WebSocket(url, [...protocols, ...carrier]);
}

export async function getJson<T>(path: string, accept?: string): Promise<T> {
  return (await (await call(path, accept === undefined ? {} : { accept })).json()) as T;
}

function statusMessage(text: string): string {
  try {
    return (JSON.parse(text) as { message?: string }).message ?? text;
  } catch {
    return text.trim();
  }
}
