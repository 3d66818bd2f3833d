import { LoadConnection } from './connection.js';
import type { Target } from './options.js';
import { addressOf } from './options.js';

/** Opens a connection of the load to one of the target's endpoints. */
export function connect(endpoint: string, target: Target, token: string | undefined): LoadConnection {
  const { host, port, isTls } = addressOf(endpoint, target);
  return new LoadConnection(host, port, { token, tls: isTls ? (target.tls ?? {}) : undefined });
}
