import { constants } from 'node:crypto';
import type { SecureContext, SecureContextOptions } from 'node:tls';
import { createSecureContext } from 'node:tls';
import { trustIn } from '../../pki/authorities.js';
import type { Trust } from '../../pki/x509/trust.js';

/** All that a handshake needs, made from the files at one moment. */
export interface Credentials {
  readonly secureContext: SecureContext;
  /** Makes another context from the same files. */
  newContext(): SecureContext;
  /** Null if remote certificates are not verified. */
  readonly trust: Trust | null;
}

/** @param verifies whether remote certificates are verified: without `ca`, by the system's authorities */
export function credentialsOf(options: SecureContextOptions & { ca?: Buffer }, verifies: boolean): Credentials {
  // A resumed session has lost the peer's intermediate certificates, and a renegotiation could change its certificate.
  const secureOptions = constants.SSL_OP_NO_RENEGOTIATION | (verifies ? constants.SSL_OP_NO_TICKET : 0);
  const newContext = (): SecureContext => createSecureContext({ ...options, secureOptions });
  return { secureContext: newContext(), newContext, trust: verifies ? trustIn(options.ca) : null };
}
