/**
 * A document serves one user. A logout, and the login of another user, load a new document: nothing has to be cleaned, and
 * no late response finds a page to write to.
 */
import { dropToken, owner, read, useMembers, useToken } from '../api/call.js';
import { members } from './members.js';
import { mayLeave, unsaved } from './unsaved.js';

/** The item of the tab's session storage that carries a login to the next document, which removes it at once. */
const HANDOVER = 'keel-login';
/** If the next document fails to load, whoever comes to the tab later must not get that login. */
const HANDOVER_MS = 30_000;

interface Handover {
  readonly name: string;
  readonly token: string;
  readonly at: number;
}

// The browser may keep a document that was left, and bring it back with Back, even after a logout in a later document.
addEventListener('pagehide', () => {
  if (owner.value) dropToken();
});

export async function logIn(name: string, password: string): Promise<void> {
  if (members.value.length === 0) useMembers(await membersInPolicy());
  const { token } = await read<{ token: string }>('auth/authenticate', { name, password });
  if (useToken(name, token)) return;
  try {
    sessionStorage.setItem(HANDOVER, JSON.stringify({ name, token, at: Date.now() } satisfies Handover));
  } catch {
    // A browser that blocks storage shows the form once more.
  }
  startOver();
}

export function logOut(): void {
  if (mayLeave()) startOver();
}

function startOver(): void {
  dropToken();
  unsaved.value = 0;
  history.replaceState(null, '', location.pathname);
  location.reload();
}

/** Takes over the login with which the last document has ended, if there is one. */
export function resumeLogin(): void {
  try {
    const login = JSON.parse(sessionStorage.getItem(HANDOVER) ?? 'null') as Handover | null;
    sessionStorage.removeItem(HANDOVER);
    if (login !== null && Date.now() - login.at < HANDOVER_MS) useToken(login.name, login.token);
  } catch {
    // The browser blocks storage.
  }
}

/**
 * Only a user may list the members, and a member that is cut off logs nobody in. The page's Content-Security-Policy names
 * the others. With fewer than three members, the others have no quorum either.
 */
async function membersInPolicy(): Promise<string[]> {
  const response = await fetch(location.pathname, { signal: AbortSignal.timeout(3000) }).catch(() => null);
  const sources = /connect-src ([^;]*)/.exec(response?.headers.get('Content-Security-Policy') ?? '')?.[1] ?? '';
  const origins = sources.split(' ').filter((source) => /^https?:\/\/[^*]+$/.test(source));
  return origins.length < 3 ? [] : origins.filter((origin) => origin !== location.origin);
}
