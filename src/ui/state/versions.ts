import { useEffect, useState } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import type { Entry } from '../api/kv.js';
import { getKey } from '../api/kv.js';
import type { Deletion } from './deletions.js';

export interface Version {
  readonly revision: number;
  /** Null if this revision deleted the key. */
  readonly entry: Entry | null;
}

export interface Versions {
  /** The newest comes first. */
  readonly versions: readonly Version[];
  /** Why the list ends. At 'start', the key did not exist, and no earlier deletion is known. */
  readonly end: 'loading' | 'limit' | 'start' | Error;
}

/** Reads up to `limit` versions of a key. A read leads back only to the key's creation, and the known deletions lead on from there. */
export function useVersions(key: Bytes, newest: Entry | null, deletions: readonly Deletion[], limit: number): Versions {
  const [known, setKnown] = useState<Versions>({ versions: [], end: 'loading' });

  const versionBefore = async (later: Version | undefined): Promise<Version | undefined> => {
    if (later === undefined && newest !== null) return versionOf(newest);
    if (later === undefined || later.entry?.version === 1) {
      const deletion = deletions.findLast(({ revision }) => later === undefined || revision < later.revision);
      return deletion && { revision: deletion.revision, entry: null };
    }
    const cached = known.versions.find((_, i) => known.versions[i - 1]?.revision === later.revision);
    return cached ?? versionOf(await getKey(key, later.revision - 1));
  };

  useEffect(() => {
    let isWanted = true;
    const versions: Version[] = [];
    const publish = (end: Versions['end']): void => {
      if (isWanted) setKnown({ versions: [...versions], end });
    };
    const walk = async (): Promise<Versions['end']> => {
      while (isWanted && versions.length < limit) {
        const version = await versionBefore(versions.at(-1));
        if (version === undefined) return 'start';
        versions.push(version);
        publish('loading');
      }
      return 'limit';
    };
    walk().then(publish, publish);
    return () => {
      isWanted = false;
    };
  }, [key, newest?.modRevision, deletions, limit]);
  return known;
}

function versionOf(entry: Entry | null): Version | undefined {
  return entry === null ? undefined : { revision: entry.modRevision, entry };
}
