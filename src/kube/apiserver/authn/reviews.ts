/** Handlers of TokenReview and SelfSubjectReview. */
import { badRequest } from '../../api/api-error.js';
import type { UserInfo } from '../../api/request.js';
import type { VirtualHandler } from '../rest/virtual.js';
import type { TokenAuthenticator } from './bearer.js';
import { withAuthenticated } from './chain.js';

/** Returns the user as a UserInfo message, which omits empty fields. */
export function userInfoJson({ username, uid, groups, extra }: UserInfo): Record<string, unknown> {
  return {
    username,
    ...(uid === '' ? {} : { uid }),
    ...(groups.length === 0 ? {} : { groups: [...groups] }),
    ...(Object.keys(extra).length === 0 ? {} : { extra }),
  };
}

/** @param serverAudiences audiences to check if the review names none */
export function tokenReviewHandler(tokens: TokenAuthenticator, serverAudiences: readonly string[]): VirtualHandler {
  return async (object) => {
    const token: string = object.spec?.token ?? '';
    if (token === '') throw badRequest('token is required for TokenReview in authentication');
    const asked: readonly string[] = object.spec?.audiences ?? [];
    const audiences = asked.length > 0 ? asked : serverAudiences;
    return { ...object, status: await reviewed(tokens, token, audiences) };
  };
}

async function reviewed(tokens: TokenAuthenticator, token: string, audiences: readonly string[]) {
  try {
    const accepted = await tokens(token, audiences);
    if (accepted === null) return { authenticated: false, error: 'invalid bearer token' };
    const user = userInfoJson(withAuthenticated(accepted.user));
    return { authenticated: true, user, audiences: [...accepted.audiences] };
  } catch {
    // A refused token is a valid answer. Its reason is not revealed.
    return { authenticated: false, error: 'invalid bearer token' };
  }
}

export const selfSubjectReview: VirtualHandler = async (object, { user }) => ({
  ...object,
  status: { userInfo: userInfoJson(user) },
});
