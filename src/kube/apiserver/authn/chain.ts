/** Identifies a user by the first authenticator that accepts it. */
import type { UserInfo } from '../../api/request.js';

export const ANONYMOUS = 'system:anonymous';
export const UNAUTHENTICATED = 'system:unauthenticated';
export const AUTHENTICATED = 'system:authenticated';

export const anonymousUser: UserInfo = { username: ANONYMOUS, uid: '', groups: [UNAUTHENTICATED], extra: {} };

/**
 * Asks all until one accepts, even after another has refused. Null if all know nothing.
 * @throws the first refusal if nobody accepts
 */
export async function firstAccepted<A, T>(
  authenticators: readonly A[],
  ask: (authenticator: A) => Promise<T | null>,
): Promise<T | null> {
  let refused: unknown;
  for (const authenticator of authenticators) {
    try {
      const user = await ask(authenticator);
      if (user !== null) return user;
    } catch (error) {
      refused ??= error;
    }
  }
  if (refused !== undefined) throw refused;
  return null;
}

/** Adds the group `system:authenticated` to a user, unless anonymous. */
export function withAuthenticated(user: UserInfo): UserInfo {
  const { groups, username } = user;
  if (username === ANONYMOUS || groups.includes(AUTHENTICATED) || groups.includes(UNAUTHENTICATED)) return user;
  return { ...user, groups: [...groups, AUTHENTICATED] };
}
