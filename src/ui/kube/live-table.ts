import { signal } from '@preact/signals';
import { call, KubeError, NO_RESPONSE } from './call.js';

export interface Column {
  readonly name: string;
  /** Above 0: shown by `kubectl get -o wide` alone. */
  readonly priority: number;
}

export interface Row {
  readonly uid: string;
  readonly name: string;
  readonly namespace: string;
  readonly created: string;
  readonly cells: readonly unknown[];
}

interface Metadata {
  readonly uid?: string;
  readonly name: string;
  readonly namespace?: string;
  readonly creationTimestamp?: string;
  readonly resourceVersion?: string;
}

interface Table {
  readonly metadata?: { readonly resourceVersion?: string; readonly continue?: string };
  readonly columnDefinitions?: readonly Column[];
  readonly rows?: readonly { readonly cells: readonly unknown[]; readonly object: { readonly metadata: Metadata } }[];
  /** Text of a Status, which an ERROR event has in place of a Table. */
  readonly message?: string;
}

interface WatchEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: Table;
}

const AS_TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';
const PAGE = 500;
const RETRY_MS = 2000;
/** Rows reach the screen together, at most this often, ms. */
const FLUSH_MS = 150;

/** Objects of a kind as the server prints them, kept current by a watch. */
export class LiveTable {
  readonly columns = signal<readonly Column[]>([]);
  /** Null: not loaded yet. */
  readonly rows = signal<readonly Row[] | null>(null);
  /** False while only the first page of a long list is here. */
  readonly isWhole = signal(false);
  /** Whether a watch is open that keeps the rows current. */
  readonly isLive = signal(false);
  readonly error = signal('');
  /** Whether the error is a lack of permission. */
  readonly isForbidden = signal(false);
  readonly #path: string;
  readonly #query: string;
  readonly #known = new Map<string, Row>();
  /** '': list anew. */
  #version = '';
  #timer = 0;

  /** @param query such as `labelSelector=...` */
  constructor(path: string, query = '') {
    this.#path = path;
    this.#query = query;
  }

  /** Runs until `end`, and may be run again then. */
  async run(end: AbortSignal): Promise<void> {
    end.addEventListener('abort', () => {
      this.isLive.value = false;
    });
    while (!end.aborted) {
      try {
        if (this.#version === '') await this.#list(end);
        await this.#watch(end);
      } catch (err) {
        if (end.aborted) return;
        this.#fail(err instanceof KubeError ? err : new KubeError(0, NO_RESPONSE));
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    }
  }

  #fail({ status, message }: KubeError): void {
    // A version that was compacted is of no use.
    if (status !== 0) this.#version = '';
    this.isLive.value = false;
    this.error.value = message;
    this.isForbidden.value = status === 403;
    if (status !== 403) return;
    // The user has lost the right to see these rows.
    clearTimeout(this.#timer);
    this.#timer = 0;
    this.rows.value = null;
    this.isWhole.value = false;
  }

  async #list(end: AbortSignal): Promise<void> {
    const found = new Map<string, Row>();
    let next = '';
    let version = '';
    do {
      const query = `limit=${PAGE}&${this.#query}${next === '' ? '' : `&continue=${encodeURIComponent(next)}`}`;
      const response = await call(`${this.#path}?${query}`, { accept: AS_TABLE, signal: end });
      const table = parseShown(await response.text()) as Table;
      if (table.columnDefinitions !== undefined) this.columns.value = table.columnDefinitions;
      for (const row of rowsOf(table)) found.set(row.uid, row);
      this.rows.value ??= [...found.values()];
      next = table.metadata?.continue ?? '';
      version = table.metadata?.resourceVersion ?? '';
    } while (next !== '');
    this.#known.clear();
    for (const [uid, row] of found) this.#known.set(uid, row);
    this.#version = version;
    this.isWhole.value = true;
    this.#publish();
  }

  async #watch(end: AbortSignal): Promise<void> {
    const query = `watch=1&allowWatchBookmarks=true&resourceVersion=${this.#version}&${this.#query}`;
    const response = await call(`${this.#path}?${query}`, { accept: AS_TABLE, signal: end });
    this.error.value = '';
    this.isForbidden.value = false;
    this.isLive.value = true;
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (;;) {
      const { done = true, value = '' } = (await reader?.read()) ?? {};
      if (done) return;
      const lines = (rest + value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) if (line !== '') this.#take(parseShown(line) as WatchEvent);
    }
  }

  #take({ type, object }: WatchEvent): void {
    if (type === 'ERROR') throw new KubeError(410, object.message ?? 'The watch ended.');
    const version = object.rows?.[0]?.object.metadata.resourceVersion ?? object.metadata?.resourceVersion;
    if (version !== undefined) this.#version = version;
    if (type === 'BOOKMARK') return;
    for (const row of rowsOf(object)) {
      if (type === 'DELETED') this.#known.delete(row.uid);
      else this.#known.set(row.uid, row);
    }
    if (this.#timer === 0) this.#timer = setTimeout(() => this.#publish(), FLUSH_MS);
  }

  #publish(): void {
    clearTimeout(this.#timer);
    this.#timer = 0;
    this.rows.value = [...this.#known.values()].sort(byPlace);
  }
}

function byPlace(a: Row, b: Row): number {
  if (a.namespace !== b.namespace) return a.namespace < b.namespace ? -1 : 1;
  return a.name < b.name ? -1 : 1;
}

function rowsOf({ rows = [] }: Table): Row[] {
  return rows.map(({ cells, object: { metadata } }) => {
    const { name, namespace = '', creationTimestamp: created = '' } = metadata;
    return { uid: metadata.uid ?? `${namespace}/${name}`, name, namespace, created, cells };
  });
}

/** Parses JSON for display. Integers that a number would round become strings. */
function parseShown(text: string): unknown {
  const quote = (token: string): string => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token);
  return JSON.parse(/\d{16}/.test(text) ? text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, quote) : text);
}
