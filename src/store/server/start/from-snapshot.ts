/** --restore-from with the URL of a file that `etcdctl snapshot save` has written. */

import { Sha256 } from '../../../base/util/bytes/sha.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import { putCompactedJump, REVISION_JUMP } from '../../mvcc/index.js';
import { BboltReader, blockReader, hasTrailer, TRAILER_BYTES } from '../../storage/bbolt/index.js';
import type { MemberConfig } from '../config.js';
import { COPIES_HAVE_NO_KEYS, isMarker } from '../data-dir/markers.js';
import { downloadedStore, downloadFolder } from '../data-dir/paths.js';
import { buildStore } from './build-store.js';
import { CLUSTER_BUCKETS, checkSnapshot } from './restore.js';

const DOWNLOAD_BYTES = 4 << 20;
const BLOCK_BYTES = 64 << 10;

/**
 * Builds the downloaded store. The file is copied to the volume first, since its pages are not read in their order.
 * @returns a description of the file's state
 */
export function* buildFromSnapshot(env: Env, config: MemberConfig, store: ObjectStore, name: string): Task<string> {
  const { disk } = env;
  if (config.restoreTime || config.restoreHistory) {
    throw new Error('a snapshot file has only one state; remove --restore-time and --restore-history');
  }
  const path = `${downloadFolder(config.dataDir)}/snapshot.db`;
  disk.mkdirp(downloadFolder(config.dataDir));
  yield* download(env, store, name, path);
  const file = blockReader(disk, path, BLOCK_BYTES);
  if (isMarker(file)) throw new Error(`the file is Keel's marker, and has no keys. ${COPIES_HAVE_NO_KEYS}`);
  const database = new BboltReader(file);
  const { fileRevision, revision } = checkSnapshot(database, REVISION_JUMP);
  yield* buildStore(env, downloadedStore(config.dataDir), {
    database,
    skipped: CLUSTER_BUCKETS,
    stateHash: 0,
    onRow: () => {},
    finish: (backend) => {
      putCompactedJump(backend, revision);
      backend.endLocal();
    },
  });
  disk.unlink(path);
  env.log.info('read the snapshot file', {
    caller: 'store/server/start/from-snapshot.ts',
    'snapshot-revision': fileRevision,
    'new-revision': revision,
  });
  return `a snapshot of revision ${fileRevision}`;
}

/** Copies the object to `path`, and checks the SHA-256 at its end. */
function* download({ disk }: Env, store: ObjectStore, name: string, path: string): Task<void> {
  const file = disk.openBulk(path);
  const hash = new Sha256();
  let trailer: Buffer | null = null;
  try {
    for (let offset = 0; ; offset += DOWNLOAD_BYTES) {
      const chunk = yield* wait<Buffer>((done) => store.read(name, offset, DOWNLOAD_BYTES, done));
      // Full chunks are whole sectors, so only the last chunk can have the trailer.
      trailer = hasTrailer(chunk.length) ? chunk.subarray(-TRAILER_BYTES) : null;
      hash.update(chunk.subarray(0, chunk.length - (trailer?.length ?? 0)));
      if (chunk.length > 0) yield* wait((done) => file.append(offset, [chunk], (err) => done(err)));
      if (chunk.length < DOWNLOAD_BYTES) break;
    }
  } finally {
    file.close();
  }
  if (trailer === null) {
    throw new Error('the file does not end in a checksum; give a whole, uncompressed file of "etcdctl snapshot save"');
  }
  if (!trailer.equals(hash.digest()))
    throw new Error("the file's checksum differs; copy it again, or use another snapshot");
}
