import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';

export interface PageResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Buffer;
}

const TYPES: Readonly<Record<string, string>> = { html: 'text/html', css: 'text/css', js: 'text/javascript' };

/** File of the pages for browsers, which are built from src/ui/. It is read when it is first asked for. */
export class PageFile {
  readonly #name: string;
  #read: { readonly plain: Buffer; readonly packed: Buffer; readonly tag: string } | null = null;

  constructor(name: string) {
    this.#name = name;
  }

  /**
   * @param callable origins that the page may call besides its own
   * @param header value of a request's header, named in lower case
   */
  respond(callable: readonly string[], header: (name: string) => string | undefined): PageResponse {
    this.#read ??= this.#load();
    if (this.#read === null) return { status: 503, headers: {}, body: 'the page is not built; "npm run build" does\n' };
    const { plain, packed, tag } = this.#read;
    const headers = {
      'Content-Type': `${TYPES[this.#name.replace(/^.*\./, '')]}; charset=utf-8`,
      'Cache-Control': 'no-cache',
      ETag: tag,
      Vary: 'Accept-Encoding',
      ...securityHeaders(callable),
    };
    if (header('if-none-match') === tag) return { status: 304, headers, body: '' };
    if (!/\bgzip\b/.test(header('accept-encoding') ?? '')) return { status: 200, headers, body: plain };
    return { status: 200, headers: { ...headers, 'Content-Encoding': 'gzip' }, body: packed };
  }

  #load(): { plain: Buffer; packed: Buffer; tag: string } | null {
    const plain = readPageFile(this.#name);
    if (plain === null) return null;
    const tag = `"${createHash('sha256').update(plain).digest('base64url').slice(0, 16)}"`;
    return { plain, packed: gzipSync(plain, { level: 9 }), tag };
  }
}

/** @returns null if the pages are not built */
export function readPageFile(name: string): Buffer | null {
  // A member that was bundled as CommonJS has neither the pages nor import.meta.url.
  if (import.meta.url === undefined) return null;
  // The packed programs lie one folder deeper than this file.
  const places = ['../ui/', '../../ui/'].map((folder) => new URL(`${folder}${name}`, import.meta.url));
  const place = places.find((url) => existsSync(url));
  return place === undefined ? null : readFileSync(place);
}

/** A policy's hosts have only letters, digits, dashes and dots. Any host at that port stands for `[::1]` or `member_1`. */
function sourceOf(origin: string): string[] {
  if (!/^https?:/.test(origin)) return [];
  const { protocol, hostname, port } = new URL(origin);
  const isPlain = hostname.split('.').every((label) => /^[a-z\d-]+$/.test(label));
  return [isPlain ? origin : `${protocol}//*${port === '' ? '' : `:${port}`}`];
}

/** Headers that let a page run its own files only, be framed by nobody, and call only these origins. */
function securityHeaders(callable: readonly string[]): Record<string, string> {
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    `connect-src ${["'self'", ...new Set(callable.flatMap(sourceOf))].join(' ')}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ];
  return {
    'Content-Security-Policy': policy.join('; '),
    'Cross-Origin-Opener-Policy': 'same-origin',
    'Cross-Origin-Resource-Policy': 'same-origin',
    'Referrer-Policy': 'no-referrer',
    'X-Content-Type-Options': 'nosniff',
  };
}
