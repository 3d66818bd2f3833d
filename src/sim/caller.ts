import type { CallContext } from '../store/server/index.js';

/** User name of all clients except those that test permissions. Ignored while auth is off. */
export const ROOT_NAME = 'root';

/** Caller identity as if from a certificate, so that no token must be fetched or can expire. */
export const AS_ROOT: CallContext = Object.freeze({ deadline: 0, certificateName: ROOT_NAME });
