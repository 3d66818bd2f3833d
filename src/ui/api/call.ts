import { signal } from '@preact/signals';

/** Code 0: no member answered. Others are gRPC's. */
export class ApiError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message.replace(/^etcdserver: /, ''));
    this.code = code;
  }
}

/** Whether another member might serve the call: this one is silent, has no leader, or is a learner. */
export function isUnavailable(err: unknown): boolean {
  return err instanceof ApiError && ([0, 4, 14].includes(err.code) || /for learner/.test(err.message));
}

/** Whether the cluster asks for a name and a password. */
export const needsLogin = signal(false);
/**
 * The user to whom all state of this document belongs. It is set once, and never changes: to the name of the first login, or
 * to '' by the first keys that are read without a login.
 */
export const owner = signal<string | null>(null);

/** Kept in memory only, so that it ends with the tab. */
let token = '';
/** Origins of members that are known from the start. '' is the member that has sent the page. */
let first: readonly string[] = [''];
let members = first;
let current = '';

const TIMEOUT_MS = 7000;

export function startWithMembers(origins: readonly string[]): void {
  first = origins;
  members = origins;
  current = origins[0] ?? '';
}

export function useMembers(origins: readonly string[]): void {
  members = [...new Set([...first, ...origins])];
}

/** Makes all further calls with this token. @returns false, and does nothing, if the document belongs to another user */
export function useToken(name: string, newToken: string): boolean {
  if ((owner.value ?? name) !== name) return false;
  token = newToken;
  owner.value = name;
  needsLogin.value = false;
  return true;
}

export function dropToken(): void {
  token = '';
  needsLogin.value = true;
}

/** Calls the cluster. Reads go on to the next member when one cannot serve them. */
export async function read<T>(path: string, request: object, ms = TIMEOUT_MS): Promise<T> {
  for (let tried = 1; ; tried++) {
    const origin = current;
    try {
      return await callMember<T>(origin, path, request, ms);
    } catch (err) {
      if (!isUnavailable(err)) throw err;
      leave(origin);
      if (tried >= members.length) throw err;
    }
  }
}

/** Calls the cluster once: a write without an answer may have been executed. */
export async function write<T>(path: string, request: object): Promise<T> {
  try {
    return await callMember<T>(current, path, request);
  } catch (err) {
    if (err instanceof ApiError && err.code === 0) {
      throw new ApiError(
        0,
        'No member responded. The change may have been made all the same: look before you repeat it.',
      );
    }
    throw err;
  }
}

/** Member that answers reads now. */
export function currentMember(): string {
  return current;
}

export async function callMember<T>(origin: string, path: string, request: object, ms = TIMEOUT_MS): Promise<T> {
  const response = await send(origin, path, request, AbortSignal.timeout(ms));
  return (await response.json().catch(() => {
    throw new ApiError(0, 'The response was cut off.');
  })) as T;
}

/** Metrics of a member as Prometheus reads them; '' if it gives none. */
export async function metricsOf(origin: string): Promise<string> {
  const init = { method: 'GET', cache: 'no-store' } as const;
  const response = await fetch(`${origin}/metrics`, init).catch(() => null);
  return response?.ok ? await response.text().catch(() => '') : '';
}

/** Calls a stream; the caller reads its lines. */
export function openStream(origin: string, path: string, request: object, end: AbortSignal): Promise<Response> {
  return send(origin, path, request, end);
}

/** Calls another member from now on, if `silent` is the one in use. */
export function leave(silent: string): void {
  if (current === silent) current = members[(members.indexOf(silent) + 1) % members.length] ?? '';
}

const NO_LOGIN = /user name is empty|invalid auth token|revision of auth store is old/;

async function send(origin: string, path: string, request: object, signal: AbortSignal): Promise<Response> {
  const headers: Record<string, string> = { 'Content-Type': 'application/json' };
  const sentToken = token;
  if (sentToken !== '') headers.Authorization = sentToken;
  const init = { method: 'POST', headers, body: JSON.stringify(request), signal, cache: 'no-store' } as const;
  const response = await fetch(`${origin}/v3/${path}`, init).catch(() => {
    // A stream that the page itself has ended says nothing about the member.
    if (signal.reason?.name !== 'AbortError') leave(origin);
    throw new ApiError(0, 'No member responds.');
  });
  if (!response.ok) {
    const error = await refusal(response);
    if (sentToken === token && NO_LOGIN.test(error.message)) dropToken();
    throw error;
  }
  if (sentToken === '' && path.startsWith('kv/')) {
    owner.value ??= '';
    if (owner.value !== '') throw new ApiError(16, 'This response was not for the user who is logged in.');
  }
  return response;
}

async function refusal(response: Response): Promise<ApiError> {
  const text = await response.text().catch(() => '');
  try {
    const { code, message } = JSON.parse(text) as { code: number; message: string };
    return new ApiError(code, message);
  } catch {
    // Some refusals are plain text.
    return new ApiError(response.status, text.trim() || response.statusText);
  }
}
