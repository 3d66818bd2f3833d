import type { Logger } from '../../util/interfaces/log.js';
import type { FileSource } from './files.js';
import { read, readAuthorities, readPair } from './files.js';
import type { Revocations } from './revocation.js';
import { readRevocations } from './revocation.js';
import type { TlsSettings } from './settings.js';
import { checkSettings } from './settings.js';
import type { Credentials } from './trust.js';
import { credentialsOf } from './trust.js';
import { Watched } from './watched.js';

/** Without `sessionIdContext`, OpenSSL fails the handshake of a client that offers an old session. */
const OF_SERVER = { honorCipherOrder: true, sessionIdContext: 'keel' };

/**
 * The files of a listener or of a dialer. Each kind is watched by itself, so that a missing key or a mount that hangs does not hold
 * back a change of the CAs or of the revocation lists.
 */
export class TlsFiles {
  readonly settings: TlsSettings;
  readonly authorities: Watched<{ ca?: Buffer }>;
  /** The error of a file that cannot be read is a value, since it refuses all certificates. */
  readonly revocations: Watched<readonly Revocations[] | Error>;
  readonly #pair: Watched<{ cert?: Buffer; key?: Buffer }>;
  readonly #role: 'listener' | 'dialer';
  #made: { readonly pair: object; readonly authorities: object; readonly credentials: Credentials } | null = null;

  /** @throws TlsError for missing or invalid files */
  constructor(settings: TlsSettings, role: 'listener' | 'dialer', log: Logger) {
    checkSettings(settings);
    this.settings = settings;
    this.#role = role;
    const warn = (err: Error): void =>
      log.warn('failed to reload TLS files; the previous ones stay in use', { error: err.message });
    const { trustedCaFile, crlFile } = settings;
    const [certFile, keyFile] =
      role === 'dialer' && settings.clientCertFile !== ''
        ? [settings.clientCertFile, settings.clientKeyFile]
        : [settings.certFile, settings.keyFile];
    this.#pair = new Watched([certFile, keyFile], (source) => readPair(certFile, keyFile, source), warn);
    this.authorities = new Watched([trustedCaFile], (source) => readAuthorities(trustedCaFile, source), warn);
    this.revocations = new Watched([crlFile], (source) => revocationsIn(crlFile, source), warn);
  }

  /** Looks for replaced files. Call it before each handshake. */
  async refresh(): Promise<void> {
    await Promise.all([this.#pair.refresh(), this.authorities.refresh(), this.revocations.refresh()]);
  }

  /** Made at the first use after a change: most members never dial over TLS. */
  get credentials(): Credentials {
    const [pair, authorities] = [this.#pair.get(), this.authorities.get()];
    if (this.#made?.pair === pair && this.#made.authorities === authorities) return this.#made.credentials;
    const { ciphers, minVersion, maxVersion, selfSigned, trustedCaFile } = this.settings;
    const options = { ...pair, ...authorities, minVersion, maxVersion, ...(ciphers === '' ? {} : { ciphers }) };
    const credentials =
      this.#role === 'dialer'
        ? credentialsOf(options, !selfSigned)
        : credentialsOf({ ...options, ...OF_SERVER }, trustedCaFile !== '');
    this.#made = { pair, authorities, credentials };
    return credentials;
  }
}

function revocationsIn(path: string, source: FileSource): Revocations[] | Error {
  try {
    return path === '' ? [] : readRevocations(read(path, source));
  } catch (err) {
    return err as Error;
  }
}
