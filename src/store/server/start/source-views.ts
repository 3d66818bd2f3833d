/** Compares what the members see at --restore-from, since a file:// URL names another file on each machine (DESIGN.md). */
import { AssertionError } from '../../../base/util/assert.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../base/util/time/task.js';
import { begin, runTask, wait } from '../../../base/util/time/task.js';
import type { PeerResponder, ResponseOf } from '../../peer/index.js';
import { ANONYMOUS, ask } from '../../peer/index.js';
import { TRAILER_BYTES } from '../../storage/bbolt/index.js';
import { LogListing, listSnapshots } from '../backup/layout/listing.js';
import type { SourceContent } from '../backup/read/source.js';
import { RestoreSource } from '../backup/read/source.js';
import type { Peer } from './facts.js';
import { LIST_TIMEOUT_MS, withListTimeout } from './list-timeout.js';

type SourceView = NonNullable<ResponseOf<'restore-source'>>;

export interface PeerView {
  readonly urls: readonly string[];
  readonly view: SourceView;
}

const CALLER = 'store/server/start/source-views.ts';

/** Tells the founder what this member sees. Requests that arrive together share one reading of the source. */
export class SourceViewer {
  readonly #env: Env;
  readonly #url: string;
  readonly #waiting: PeerResponder[] = [];
  #cancel = (): void => {};

  constructor(env: Env, url: string) {
    this.#env = env;
    this.#url = url;
  }

  onRequest(reply: PeerResponder): void {
    if (this.#url === '') return reply(null, null);
    if (this.#waiting.push(reply) > 1) return;
    this.#cancel = runTask(withListTimeout(this.#env, this.#read()), (err, view) => {
      if (err instanceof AssertionError) return this.#env.fatal(err);
      if (view === null) {
        this.#env.log.warn('this member cannot read --restore-from, so it cannot check what another member restores', {
          caller: CALLER,
          url: this.#url,
          error: err?.message ?? 'there is neither a snapshot file nor a backup',
        });
      }
      for (const answer of this.#waiting.splice(0)) answer(null, view);
    });
  }

  *#read(): Task<SourceView | null> {
    const source = new RestoreSource(this.#env, this.#url);
    try {
      return yield* viewOf(yield* source.find());
    } finally {
      source.close();
    }
  }

  close(): void {
    this.#cancel();
  }
}

/**
 * Asks all peers what they see. A peer that cannot read the source has no view.
 * @returns null if a peer has not answered
 */
export function* askForViews(env: Env, peers: readonly Peer[]): Task<PeerView[] | null> {
  const request = { kind: 'restore-source', body: {}, timeoutMs: 2 * LIST_TIMEOUT_MS } as const;
  const calls = peers.map(({ urls }) =>
    begin<PeerView[] | null>((done) => {
      ask(env, ANONYMOUS, urls, request, (err, view) => {
        if (err?.code === 'ERR_PEER_UNREACHABLE' || err?.code === 'ERR_PEER_TIMEOUT') done(null, null);
        else done(null, isView(view) ? [{ urls, view }] : []);
      });
    }),
  );
  const views: PeerView[] = [];
  for (const call of calls) {
    const answer = yield* call;
    if (answer === null) return null;
    views.push(...answer);
  }
  return views;
}

function isView(body: unknown): body is SourceView {
  const { file, histories } = (body ?? {}) as SourceView;
  const isEnd = (end: SourceView['histories'][number]): boolean =>
    typeof end?.history === 'string' && Number.isSafeInteger(end.index) && Number.isSafeInteger(end.revision);
  return typeof file === 'string' && Array.isArray(histories) && histories.every(isEnd);
}

/**
 * Checks that the founder sees the same file as its peers, or all of the backup that they see. The peers must have looked first, so that
 * a backup that still grows is at least as long for the founder.
 * @throws Error that names the peer, the difference and the remedy
 */
export function* mustCoverViews(content: SourceContent, views: readonly PeerView[]): Task<void> {
  if (views.length === 0) return;
  const own = (yield* viewOf(content)) ?? { file: '', histories: [] };
  for (const { urls, view } of views) {
    const peer = `the member at ${urls.join()}`;
    if (view.file !== own.file) {
      throw new Error(
        `${peer} sees ${view.file || 'a backup'} there, and this member sees ${own.file || 'no snapshot file'}; ` +
          'copy the right file to all machines',
      );
    }
    for (const { history, index, revision } of view.histories) {
      const end = own.histories.find((one) => one.history === history);
      if (end !== undefined && end.index >= index) continue;
      const seen = end === undefined ? 'lacks it' : `only up to entry ${end.index} (revision ${end.revision})`;
      throw new Error(
        `${peer} sees the history ${history} up to entry ${index} (revision ${revision}), and this member ${seen}; ` +
          'mount the same backup on all machines, or copy the missing files to this one',
      );
    }
  }
}

/** Reads only the end of a file, or the names in a backup, so it needs no key. @returns null for an empty file or folder */
function* viewOf(content: SourceContent): Task<SourceView | null> {
  const { store } = content;
  if (content.kind === 'file') {
    const size = yield* sizeOf(store, content.name);
    if (size === 0) return null;
    const offset = Math.max(0, size - TRAILER_BYTES);
    const checksum = yield* wait<Buffer>((done) => store.read(content.name, offset, TRAILER_BYTES, done));
    return { file: `a file of ${size} bytes that ends in ${checksum.toString('hex')}`, histories: [] };
  }
  const histories: SourceView['histories'][number][] = [];
  for (const history of content.histories) {
    let end = (yield* listSnapshots(store, history)).at(-1);
    const logs = new LogListing(store, history, end?.index);
    for (let file = yield* logs.next(); file !== null; file = yield* logs.next()) end = file;
    if (end !== undefined) histories.push({ history, index: end.index, revision: end.revision });
  }
  return histories.length === 0 ? null : { file: '', histories };
}

/** Finds the size by bisection, since the credentials for one object may not allow a listing. */
function* sizeOf(store: ObjectStore, name: string): Task<number> {
  const probeBytes = 4096;
  let atLeast = 0;
  let atMost = 2 ** 40;
  while (atLeast < atMost) {
    const offset = Math.floor((atLeast + atMost) / 2);
    const { length } = yield* wait<Buffer>((done) => store.read(name, offset, probeBytes, done));
    if (length > 0) atLeast = offset + length;
    if (length < probeBytes) atMost = offset + length;
  }
  return atLeast;
}
