/** Reads the OTEL_* variables by the rules of OpenTelemetry for Go, which etcd uses. The SDK for JavaScript has other rules. */
import { unescape as percentDecoded } from 'node:querystring';
import type { Logger } from '../../util/interfaces/log.js';
import { TIMEOUT_MS_MAX } from '../../util/time/timeout.js';
import { readAuthorities, readPair } from '../tls/files.js';

/** Headers that HTTP/2 forbids, or that gRPC sets itself. */
const RESERVED_HEADER =
  /^(content-(type|length)|te|host|(proxy-)?connection|keep-alive|upgrade|(transfer|grpc)-encoding)$/;
const BAD_ESCAPE = /%(?![\da-f]{2})/i;

/** Returns the two names of an exporter's variable. The first has precedence. */
const exporterNames = (name: string): string[] => [`OTEL_EXPORTER_OTLP_TRACES_${name}`, `OTEL_EXPORTER_OTLP_${name}`];

export interface TlsFiles {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

/** Each method warns of a bad value, and ignores it. No warning quotes a header, which may be a token. */
export class OtelVariables {
  readonly #env: NodeJS.ProcessEnv;
  readonly #log: Logger;

  constructor(env: NodeJS.ProcessEnv, log: Logger) {
    this.#env = env;
    this.#log = log;
  }

  /** @returns null if no variable asks for TLS @throws Error if one does, and its files cannot be used */
  tls(): TlsFiles | null {
    const cas = exporterNames('CERTIFICATE');
    const certs = exporterNames('CLIENT_CERTIFICATE');
    const authorities = this.#first(cas, (path) => readAuthorities(path));
    const pair = this.#first(certs, (path, name) => {
      const keyName = name.replace('CERTIFICATE', 'KEY');
      if (this.#text(keyName) === '') throw new Error(`${keyName} is not set`);
      return readPair(path, this.#text(keyName));
    });
    const unread = [...(authorities ? [] : cas), ...(pair ? [] : [...certs, ...exporterNames('CLIENT_KEY')])];
    const unusable = unread.find((name) => this.#text(name) !== '');
    if (unusable !== undefined) throw new Error(`${unusable} asks for TLS, but a certificate or key is missing or bad`);
    return authorities || pair ? { ...authorities, ...pair } : null;
  }

  /** etcd overrides these variables too. Whoever has set one may believe that the spans are encrypted. */
  warnOfOverridden(isSecure: boolean): void {
    const insecure = exporterNames('INSECURE').filter((name) => /^true$/i.test(this.#text(name)) === isSecure);
    const spans = `spans go to --distributed-tracing-address ${isSecure ? 'with' : 'without'} TLS`;
    for (const name of [...exporterNames('ENDPOINT'), ...insecure]) {
      if (this.#text(name) !== '') this.#warn(name, `${spans}; OTEL_EXPORTER_OTLP_CERTIFICATE turns TLS on`);
    }
  }

  /** @returns the headers as they are sent: gRPC encodes the value of a name with `-bin` in base64 */
  headers(): Record<string, string> {
    return this.#pairs(exporterNames('HEADERS'), (key, encoded) => {
      const name = key.toLowerCase();
      if (!/^[\w.-]+$/.test(name) || RESERVED_HEADER.test(name) || BAD_ESCAPE.test(encoded)) return null;
      const value = encoded.replace(/%(..)/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16))).trim();
      if (name.endsWith('-bin')) return [name, Buffer.from(value, 'latin1').toString('base64').replaceAll('=', '')];
      return /^[ -~]*$/.test(value) ? [name, value] : null;
    });
  }

  resourceAttributes(): Record<string, string> {
    return this.#pairs(['OTEL_RESOURCE_ATTRIBUTES'], (key, value) => {
      if (!BAD_ESCAPE.test(value)) return [key, percentDecoded(value.trim())];
      this.#log.warn('a tracing attribute in OTEL_RESOURCE_ATTRIBUTES is sent undecoded; write % as %25', { key });
      return [key, value];
    });
  }

  usesGzip(): boolean {
    const isGzip = (text: string): boolean => {
      if (text !== 'gzip' && text !== 'none') throw new Error('want gzip or none');
      return text === 'gzip';
    };
    return this.#first(exporterNames('COMPRESSION'), isGzip) ?? false;
  }

  /** Returns the time for one export with its retries. The exporter and the batch processor each have a limit, where 0 means none. */
  exportTimeoutMs(): number {
    const ofExporter = this.limit(...exporterNames('TIMEOUT')) ?? 10_000;
    const ofProcessor = this.limit('OTEL_BSP_EXPORT_TIMEOUT') ?? 30_000;
    return Math.min(ofExporter || Infinity, ofProcessor || Infinity, TIMEOUT_MS_MAX);
  }

  /** Reads an integer. A negative one means that there is no limit. */
  limit(...names: string[]): number | undefined {
    return this.#first(names, (text) => {
      if (!/^[+-]?\d+$/.test(text)) throw new Error('want an integer without a unit');
      return Number(text) < 0 ? Infinity : Number(text);
    });
  }

  /** Reads a positive integer. */
  positive(name: string): number | undefined {
    return this.#first([name], (text) => {
      if (!/^\+?0*[1-9]\d*$/.test(text)) throw new Error('want a positive integer without a unit');
      return Math.min(Number(text), TIMEOUT_MS_MAX);
    });
  }

  /** Reads a list such as `a=1,b=2`. @param convert returns null for an invalid entry */
  #pairs(names: string[], convert: (key: string, value: string) => [string, string] | null): Record<string, string> {
    const pairs = this.#first(names, (text, name) =>
      text.split(',').flatMap((entry, i) => {
        const at = entry.indexOf('=');
        const pair = at > 0 ? convert(entry.slice(0, at).trim(), entry.slice(at + 1)) : null;
        if (pair === null) this.#warn(`entry ${i + 1} of ${name}`, 'want a valid name=value, with percent-encoding');
        return pair === null ? [] : [pair];
      }),
    );
    return Object.fromEntries(pairs ?? []);
  }

  /** Returns the value of the first variable that is set and valid. */
  #first<T>(names: readonly string[], parse: (text: string, name: string) => T): T | undefined {
    for (const name of names) {
      try {
        if (this.#text(name) !== '') return parse(this.#text(name), name);
      } catch (err) {
        this.#warn(name, (err as Error).message);
      }
    }
    return undefined;
  }

  #text(name: string): string {
    return this.#env[name]?.trim() ?? '';
  }

  #warn(subject: string, error: string): void {
    this.#log.warn(`${subject} is ignored in the export of spans`, { error });
  }
}
