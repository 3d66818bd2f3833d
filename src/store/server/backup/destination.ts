import type { Env } from '../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../base/util/interfaces/object-store.js';
import type { MemberConfig } from '../config.js';
import { bestEffort } from '../data-dir/damage.js';
import { readNote, setNote } from '../data-dir/markers.js';

/** Opens the --backup-url of a member that has data. The data directory remembers on which mount a `file://` backup has been. */
export function openDestination(env: Env, config: MemberConfig): ObjectStore {
  const { backupUrl, dataDir } = config;
  const note = readNote(env.disk, dataDir, 'backup.mount') ?? '';
  const start = `${backupUrl}\n`;
  return env.openObjects(backupUrl, {
    sse: config.backupS3Sse,
    sseKmsKeyId: config.backupS3SseKmsKeyId,
    mount: {
      known: note.startsWith(start) ? note.slice(start.length) : '',
      onFound: (point) => bestEffort(() => setNote(env.disk, dataDir, 'backup.mount', start + point)),
    },
  });
}
