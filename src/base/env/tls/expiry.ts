import { Certificate } from '../../pki/x509/parse.js';
import type { Logger } from '../../util/interfaces/log.js';
import type { FileSource } from './files.js';
import { read } from './files.js';
import { Watched } from './watched.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const WARNING_MS = 30 * DAY_MS;
const PEM = /^-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----([^-]*)-----END/gm;

export interface Expiry {
  readonly file: string;
  readonly commonName: string;
  /** Lower-case hex. */
  readonly serial: string;
  /** Unix time in ms. */
  readonly notAfter: number;
}

/** Knows when the certificates in a program's files expire, and warns once a day from 30 days before. Follows replaced files. */
export class CertificateExpiries {
  readonly #log: Logger;
  readonly #files = new Map<string, Watched<Expiry[]>>();
  /** Time of the last warning about each certificate. A replaced file has new keys. */
  readonly #warnedAt = new WeakMap<Expiry, number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(log: Logger) {
    this.#log = log.with({ caller: 'base/env/tls/expiry.ts' });
  }

  /** @param paths of PEM files; '' is skipped */
  add(...paths: readonly string[]): void {
    for (const path of paths) {
      if (path === '' || this.#files.has(path)) continue;
      try {
        this.#files.set(
          path,
          new Watched(
            [path],
            (source) => expiriesIn(path, source),
            () => {},
          ),
        );
      } catch {
        // The listener that uses the file reports that it cannot be read.
      }
    }
    if (this.#files.size === 0) return;
    this.#timer ??= setInterval(() => void this.list().then(() => this.#warn()), HOUR_MS).unref();
    this.#warn();
  }

  async list(): Promise<Expiry[]> {
    await Promise.all([...this.#files.values()].map((file) => file.refresh()));
    return this.#known();
  }

  #known(): Expiry[] {
    return [...this.#files.values()].flatMap((file) => file.get());
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #warn(): void {
    const now = Date.now();
    for (const expiry of this.#known()) {
      const leftMs = expiry.notAfter - now;
      if (leftMs > WARNING_MS || now - (this.#warnedAt.get(expiry) ?? 0) < DAY_MS) continue;
      this.#warnedAt.set(expiry, now);
      this.#log.warn(`certificate ${leftMs < 0 ? 'has expired' : 'expires soon'}; replace it in its file`, {
        file: expiry.file,
        'common-name': expiry.commonName,
        serial: expiry.serial,
        'not-after': new Date(expiry.notAfter).toISOString(),
        'days-left': Math.max(0, Math.floor(leftMs / DAY_MS)),
      });
    }
  }
}

/** @throws Error if the file has no certificate, as while it is being overwritten */
function expiriesIn(file: string, source: FileSource): Expiry[] {
  // The keys are the labels of the metric, which must not occur twice.
  const found = new Map<string, Expiry>();
  for (const [, base64] of String(read(file, source)).matchAll(PEM)) {
    try {
      const { commonName, serial, notAfter } = new Certificate(Buffer.from(base64!, 'base64'));
      const expiry = { file, commonName, serial: serial.toString('hex').replace(/^00(?=.)/, ''), notAfter };
      const key = `${expiry.serial} ${commonName}`;
      if (notAfter > (found.get(key)?.notAfter ?? Number.NEGATIVE_INFINITY)) found.set(key, expiry);
    } catch {
      // The verifier skips such a certificate too.
    }
  }
  if (found.size === 0) throw new Error(`no certificate in ${file}`);
  return [...found.values()];
}
