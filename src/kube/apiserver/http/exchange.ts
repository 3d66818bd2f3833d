/** A request and its response on the way through the server. */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Duplex, Writable } from 'node:stream';
import type { RequestInfo, UserInfo } from '../../api/request.js';

/** Connection of an upgrade request. A handler that takes it over writes the response itself. */
export interface Upgrade {
  readonly socket: Duplex;
  /** Bytes received after the request's headers. */
  readonly head: Buffer;
  /** Takes the socket from the response. */
  readonly release: () => void;
}

/** Response over HTTP/1.1 or HTTP/2. */
export interface ApiResponse extends Writable, Pick<ServerResponse, 'statusCode' | 'headersSent' | 'flushHeaders'> {
  writeHead(status: number, headers: OutgoingHttpHeaders): this;
}

export class Exchange {
  readonly request: IncomingMessage;
  readonly response: ApiResponse;
  readonly upgrade: Upgrade | null;
  /** Set once the path is parsed. */
  info!: RequestInfo;
  /** Set by authentication, replaced by impersonation. */
  user!: UserInfo;
  /** ms since the epoch. */
  readonly startedAt: number;
  readonly auditId: string;
  /** Watches, proxies, logs: excluded from latency metrics and request limits. */
  longRunning = false;
  readonly #warnings = new Set<string>();

  constructor(request: IncomingMessage, response: ApiResponse, startedAt: number, upgrade: Upgrade | null = null) {
    this.request = request;
    this.response = response;
    this.upgrade = upgrade;
    this.startedAt = startedAt;
    const given = request.headers['audit-id'];
    this.auditId = typeof given === 'string' && /^[\w-]{1,64}$/.test(given) ? given : randomUUID();
  }

  get accept(): string | undefined {
    return this.request.headers.accept;
  }

  get isHead(): boolean {
    return this.request.method === 'HEAD';
  }

  get pretty(): boolean {
    const asked = this.info?.query.get('pretty') ?? null;
    if (asked !== null) return asked !== 'false' && asked !== '0';
    return /^(curl|Wget|Mozilla)\//.test(this.request.headers['user-agent'] ?? '');
  }

  /** Adds a Warning header to the response, once per text. */
  readonly warn = (text: string): void => {
    this.#warnings.add(text);
  };

  /** Sends the status and headers, with those common to all responses. */
  writeHead(status: number, headers: Readonly<Record<string, string>>): void {
    const warnings = truncateWarnings([...this.#warnings]).map(warningHeader);
    this.response.writeHead(status, {
      'Audit-Id': this.auditId,
      'Cache-Control': 'no-cache, private',
      ...(warnings.length === 0 ? {} : { Warning: warnings }),
      ...headers,
    });
  }
}

/** Characters of all warnings of a response, and of each once they are more: the limits of kube-apiserver. */
const WARNINGS_CHARS_MAX = 4096;
const WARNING_CHARS_MAX = 256;

function truncateWarnings(warnings: string[]): string[] {
  if (warnings.reduce((sum, text) => sum + text.length, 0) <= WARNINGS_CHARS_MAX) return warnings;
  const kept: string[] = [];
  for (let chars = 0; chars < WARNINGS_CHARS_MAX && kept.length < warnings.length; chars += kept.at(-1)!.length) {
    kept.push(warnings[kept.length]!.slice(0, WARNING_CHARS_MAX));
  }
  return kept;
}

/** Warning header of RFC 7234, section 5.5: code 299, no agent, quoted text. */
function warningHeader(text: string): string {
  // Control characters become spaces. Characters outside Latin-1 cannot be sent in a header.
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are what is taken out
  const plain = text.replace(/[\u0000-\u001f\u007f]/g, ' ').replace(/[^\u0020-\u00ff]/g, '?');
  return `299 - "${plain.replace(/[\\"]/g, '\\$&')}"`;
}
