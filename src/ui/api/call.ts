import { signal } from '@preact/signals';

/** Code 0: no member answered. Others are gRPC's. */
export class ApiError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message.replace(/^etcdserver: /, ''));
    this.code = code;
  }
}

/** Whether the cluster asks for a name and a password. */
export const needsLogin = signal(false);
export const userName = signal('');

/** Kept in memory only, so that it ends with the tab. */
let token = '';
/** Origins of members that are known from the start. Without any, a member has sent the page: it is ''. */
const given = document.querySelector<HTMLMetaElement>('meta[name=members]')?.content ?? '';
const first: readonly string[] = given.split(' ');
let members = first;
let current = first[0] ?? '';

const TIMEOUT_MS = 7000;

export function useMembers(origins: readonly string[]): void {
  members = [...new Set([...first, ...origins])];
}

const blocked = new Set<string>();
document.addEventListener('securitypolicyviolation', ({ blockedURI }) => blocked.add(blockedURI));

/** The page's Content-Security-Policy lets it call only the members that the cluster had when the page was loaded. */
export function isBlocked(origin: string): boolean {
  return [...blocked].some((url) => `${url}/`.startsWith(`${origin}/`));
}

/** Calls the cluster. Reads go on to the next member when one does not answer. */
export async function read<T>(path: string, request: object): Promise<T> {
  for (let left = members.length; ; left--) {
    try {
      return await callMember<T>(current, path, request);
    } catch (err) {
      if (!(err instanceof ApiError) || err.code !== 0 || left <= 1) throw err;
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
  const response = await fetch(`${origin}/metrics`, { cache: 'no-store' }).catch(() => null);
  return response?.ok ? await response.text().catch(() => '') : '';
}

/** Calls a stream; the caller reads its lines. */
export function openStream(path: string, request: object, end: AbortSignal): Promise<Response> {
  return send(current, path, request, end);
}

/** Calls another member from now on, if `silent` is the one in use. */
function leave(silent: string): void {
  if (current === silent) current = members[(members.indexOf(silent) + 1) % members.length] ?? '';
}

async function send(origin: string, path: string, request: object, signal: AbortSignal): Promise<Response> {
  const headers: Record<string, string> = { 'Content-Type': 'application/json' };
  if (token !== '') headers.Authorization = token;
  const init = { method: 'POST', headers, body: JSON.stringify(request), signal, cache: 'no-store' } as const;
  const response = await fetch(`${origin}/v3/${path}`, init).catch(() => {
    leave(origin);
    throw new ApiError(0, 'No member responds.');
  });
  if (!response.ok) throw await refusal(response);
  return response;
}

async function refusal(response: Response): Promise<ApiError> {
  const text = await response.text();
  let error = new ApiError(response.status, text.trim() || response.statusText);
  try {
    const { code, message } = JSON.parse(text) as { code: number; message: string };
    error = new ApiError(code, message);
  } catch {
    // Some refusals are plain text.
  }
  if (/user name is empty|invalid auth token|revision of auth store is old/.test(error.message))
    needsLogin.value = true;
  return error;
}

export async function logIn(name: string, password: string): Promise<void> {
  token = '';
  const answer = await write<{ token: string }>('auth/authenticate', { name, password });
  token = answer.token;
  userName.value = name;
  needsLogin.value = false;
}
