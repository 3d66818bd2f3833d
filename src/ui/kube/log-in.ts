/** Begins and ends logins, and decides what one login may leave to the next. */
import { batch } from '@preact/signals';
import { mayLeave } from '../state/unsaved.js';
import { call, KubeError } from './call.js';
import { PODS, pathOf } from './kinds.js';
import type { Login, User } from './login.js';
import { ANONYMOUS, endLogin, login, loginNote } from './login.js';
import { forgetPlace, suggestNamespace } from './place.js';

const REJECTED = 'The server does not accept this token.';

/** The login whose place and edit the page still has. */
let last: Pick<Login, 'user'> | null = null;

/** @param token empty to try without one, which works behind `kubectl proxy` */
export async function logIn(token: string): Promise<void> {
  loginNote.value = '';
  try {
    const next = await identify(token);
    const home = await homeNamespace(next);
    batch(() => {
      if (last !== null && !isSameUser(last.user, next.user)) forgetPlace();
      last = { user: next.user };
      if (home !== undefined) suggestNamespace(home);
      login.value = next;
    });
  } catch (err) {
    const isRejected = err instanceof KubeError && err.status === 401;
    if (!isRejected) loginNote.value = (err as Error).message;
    else if (token !== '') loginNote.value = REJECTED;
  }
}

export function logOut(): void {
  if (!mayLeave()) return;
  batch(() => {
    endLogin();
    forgetPlace();
  });
  last = null;
}

/** @throws KubeError, with status 401 if the server does not know the token */
async function identify(token: string): Promise<Login> {
  // A header cannot carry other characters.
  if (/[^ -~]/.test(token)) throw new KubeError(401, REJECTED);
  const unknown: Login = { token, user: null, end: new AbortController() };
  const user = await userOf(unknown);
  // A cluster may let everybody look.
  const isStranger = user?.username === ANONYMOUS && (token !== '' || !(await mayListAllPods(unknown)));
  if (isStranger) throw new KubeError(401, REJECTED);
  return { ...unknown, user };
}

async function userOf(as: Login): Promise<User | null> {
  const body = JSON.stringify({ apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' });
  try {
    const asked = { method: 'POST', type: 'application/json', body } as const;
    const response = await call('/apis/authentication.k8s.io/v1/selfsubjectreviews', asked, as);
    return ((await response.json()) as { status: { userInfo: User } }).status.userInfo;
  } catch (err) {
    if (!isForbidden(err)) throw err;
    // A proxy may reject every POST.
    return err.message.includes(`"${ANONYMOUS}"`) ? { username: ANONYMOUS } : null;
  }
}

/** @returns the namespace of a service account that may not list the pods of all namespaces */
async function homeNamespace(as: Login): Promise<string | undefined> {
  const home = /^system:serviceaccount:([^:]+):/.exec(as.user?.username ?? '')?.[1];
  return home === undefined || (await mayListAllPods(as)) ? undefined : home;
}

/** Any failure but a refusal counts as yes. The list itself reports that failure later. */
async function mayListAllPods(as: Login): Promise<boolean> {
  try {
    await (await call(`${pathOf(PODS)}?limit=1`, {}, as)).text();
    return true;
  } catch (err) {
    return !isForbidden(err);
  }
}

function isForbidden(err: unknown): err is KubeError {
  return err instanceof KubeError && err.status === 403;
}

function isSameUser(a: User | null, b: User | null): boolean {
  return a !== null && b !== null && a.username === b.username && a.uid === b.uid;
}
