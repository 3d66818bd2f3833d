/** Reads the file of --members-file. */
import { parseInitialCluster } from '../../../base/go/initial-cluster.js';
import { utf8Of } from '../../../base/util/files/text-file.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import { canonicalUrl } from '../../../base/util/net/addresses.js';
import { Refresher } from '../../../base/util/time/refresher.js';
import { addressOf } from '../../peer/index.js';
import type { InitialMember } from '../config.js';
import { urlsKey } from '../requests/peer-urls.js';

/** Interval at which the file is read, ms. */
export const READ_MS = 1000;
const BYTES_MAX = 16 << 10;

export interface MemberList {
  /** Empty if there is an error. */
  readonly entries: readonly InitialMember[];
  readonly error: string | null;
}

/** Keeps the result of the last read. A file that does not answer counts as one that cannot be read. */
export class MembersFile {
  #list: MemberList;
  readonly #refresher: Refresher;

  /** @param entries the list until the first read has ended */
  constructor({ disk, timers }: Pick<Env, 'disk' | 'timers'>, path: string, entries: readonly InitialMember[] = []) {
    this.#list = { entries, error: entries.length > 0 ? null : `${path} has not been read yet` };
    const read = (done: () => void): void =>
      disk.reread(path, BYTES_MAX + 1, (result) => {
        this.#list = listOf(result, path);
        done();
      });
    const onOverdue = (err: Error): void => {
      this.#list = { entries: [], error: `${path}: ${err.message}` };
    };
    this.#refresher = new Refresher(read, onOverdue, timers);
  }

  get list(): MemberList {
    return this.#list;
  }

  refresh(done: (err: null) => void): void {
    this.#refresher.refresh(() => done(null));
  }
}

export function listOf(bytes: Buffer | Error, path: string): MemberList {
  try {
    if (!Buffer.isBuffer(bytes)) throw bytes;
    if (bytes.length > BYTES_MAX) throw new Error(`the file is larger than ${BYTES_MAX} bytes`);
    return { entries: parse(new TextDecoder().decode(utf8Of(bytes))), error: null };
  } catch (err) {
    return { entries: [], error: `${path}: ${(err as Error).message}; correct the file` };
  }
}

function parse(text: string): InitialMember[] {
  const lines = text.split(/\r\n?|\n/).map((line) => line.replace(/#.*/, '').trim());
  const seen = new Set<string>();
  for (const [i, line] of lines.entries()) {
    try {
      for (const entry of parseInitialCluster(line)) check(entry, seen);
    } catch (err) {
      throw new Error(`line ${i + 1}: ${(err as Error).message}`);
    }
  }
  if (seen.size === 0) throw new Error('the file names no member');
  return parseInitialCluster(lines.join()).map(({ name, peerUrls }) => ({ name, peerUrls: peerUrls.sort() }));
}

function check({ name, peerUrls }: InitialMember, seen: Set<string>): void {
  for (const url of peerUrls) {
    if (name === '') throw new Error(`${url} has no name`);
    if (addressOf(url) === null) throw new Error(`${url} is not http://HOST:PORT or https://HOST:PORT`);
    if (seen.has(canonicalUrl(url))) throw new Error(`${url} occurs twice`);
    seen.add(canonicalUrl(url));
  }
}

/** Returns a text that is the same for all spellings and orders of a list. */
export function listKey(entries: readonly InitialMember[]): string {
  return entries
    .map(({ name, peerUrls }) => `${name}=${urlsKey(peerUrls)}`)
    .sort()
    .join(' ');
}

/** Returns the names in a `listKey`. */
export function namesIn(key: string): string[] {
  return key.split(' ').map((entry) => entry.slice(0, entry.indexOf('=')));
}

/** Finds the member for an entry of the list. It matches by name, or by peer URLs if the member's name is not in the list. */
export function memberOf<M extends InitialMember>(
  entry: InitialMember,
  entries: readonly InitialMember[],
  members: readonly M[],
): M | undefined {
  const atUrls = members.find(({ peerUrls }) => urlsKey(peerUrls) === urlsKey(entry.peerUrls));
  // Prefer a match of both URLs and name, since etcd allows two members to have the same name.
  if (atUrls?.name === entry.name) return atUrls;
  const named = members.find(({ name }) => name === entry.name);
  return named ?? (entries.some(({ name }) => name === atUrls?.name) ? undefined : atUrls);
}
