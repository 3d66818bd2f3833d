/** Compares the hashes of several members at one revision, while clients write and compact. */
import { setTimeout as sleep } from 'node:timers/promises';

export interface Hash {
  readonly hash: number;
  readonly compactRevision: number;
}

/** A member. `H` lets a caller get its whole responses back. */
export interface HashSource<H extends Hash = Hash> {
  readonly name: string;
  /** The revision that this member has applied, without asking the others. */
  revision(): Promise<number>;
  /**
   * @param revision 0 stands for the member's latest revision, as in etcd's HashKV
   * @throws an error whose `code` is ERR_COMPACTED or ERR_FUTURE_REV, if the member does not have that revision
   */
  hashKv(revision: number): Promise<H>;
}

export interface CompareOptions {
  /** Each attempt reads every member's whole database. Default 5. An idle cluster that was just compacted needs 2. */
  readonly attempts?: number;
  /** Pause between attempts, in which a compaction can reach all members. Default 200. */
  readonly pauseMs?: number;
  /** Default: the newest revision that all members have, chosen again for each attempt. */
  readonly revision?: number;
}

export interface SourceHash<H extends Hash = Hash> {
  readonly name: string;
  /** null if the member did not have the revision. */
  readonly hash: H | null;
}

/** The outcome of the last attempt. */
export interface Comparison<H extends Hash = Hash> {
  readonly verdict: 'equal' | 'different' | 'incomparable';
  readonly revision: number;
  /** In the order of the sources. */
  readonly hashes: readonly SourceHash<H>[];
}

/**
 * A hash covers the history between the member's compact revision and the requested revision. So two hashes say something
 * only if both revisions are the same, and otherwise the comparison is tried again.
 * @param sources two or more
 * @throws any other error of a source
 */
export async function compareHashes<H extends Hash>(
  sources: readonly HashSource<H>[],
  options: CompareOptions = {},
): Promise<Comparison<H>> {
  const { attempts = 5, pauseMs = 200 } = options;
  let previousRevision: number | null = null;
  for (let attempt = 1; ; attempt++) {
    const latest = await Promise.all(sources.map((source) => source.revision()));
    const revision = options.revision ?? Math.min(...latest);
    const isIdle = revision === previousRevision && latest.every((own) => own === revision);
    const hashOf = isIdle ? hashOfLatest : hashAt;
    const hashes = await Promise.all(
      sources.map(async (source) => ({ name: source.name, hash: await hashOf(source, revision) })),
    );
    const verdict = verdictOf(hashes.map(({ hash }) => hash));
    if (verdict !== 'incomparable' || attempt >= attempts) return { verdict, revision, hashes };
    previousRevision = revision;
    await sleep(pauseMs);
  }
}

async function hashAt<H extends Hash>(source: HashSource<H>, revision: number): Promise<H | null> {
  try {
    return await source.hashKv(revision);
  } catch (err) {
    if (isMissingRevision(err)) return null;
    throw err;
  }
}

export function isMissingRevision(err: unknown): boolean {
  const code = (err as { code?: unknown } | null)?.code;
  return code === 'ERR_COMPACTED' || code === 'ERR_FUTURE_REV';
}

/**
 * Asked for the revision of a compaction, etcd returns a hash that it cached before that compaction, unless it has
 * restarted since. An idle cluster may have no other revision. Revision 0 bypasses the cache (etcd's mvcc/hash.go).
 * @returns null if a write has moved the member beyond `revision`
 */
async function hashOfLatest<H extends Hash>(source: HashSource<H>, revision: number): Promise<H | null> {
  const hash = await source.hashKv(0);
  return (await source.revision()) === revision ? hash : null;
}

function verdictOf(hashes: readonly (Hash | null)[]): Comparison['verdict'] {
  const known = hashes.filter((hash) => hash !== null);
  const differs = (a: Hash): boolean => known.some((b) => a.compactRevision === b.compactRevision && a.hash !== b.hash);
  if (known.some(differs)) return 'different';
  const compactRevisions = new Set(known.map(({ compactRevision }) => compactRevision));
  return known.length === hashes.length && compactRevisions.size === 1 ? 'equal' : 'incomparable';
}
