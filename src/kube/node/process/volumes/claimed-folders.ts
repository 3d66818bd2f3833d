/**
 * Offers folders of this machine for claims: a StorageClass whose volumes lie below one folder. The provisioner creates
 * the PersistentVolumes and pods create the folders. The folder of a released volume is removed with that volume.
 */
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { PersistentVolume } from '../../../api/api-types.js';
import type { ControllerContext } from '../../../kit/index.js';
import { orNull, PERSISTENT_VOLUMES } from '../../../kit/index.js';
import { isOwnVolume } from '../../../kit/own-volumes.js';
import { isReleased } from '../../../kit/volume-match.js';
import { offerStorageClass } from '../../runtime/storage-class.js';

/** @throws if the directory exists and cannot be read, since it may then hold data */
export async function hasFiles(path: string): Promise<boolean> {
  try {
    return (await readdir(path)).length > 0;
  } catch (err) {
    if ((err as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw err;
  }
}

/**
 * Returns the directory of a volume with a `hostPath`. That path cannot change, so it names the old place of a data
 * directory that was moved or copied. The volume's directory in `folder` then counts instead.
 * @param folder `volumes` in this node's data directory
 * @throws Error if pods may have written to both places
 */
export async function directoryOf(volume: PersistentVolume, folder: string | undefined): Promise<string> {
  const named = volume.spec.hostPath?.path ?? '';
  if (folder === undefined || !isOwnVolume(volume)) return named;
  const own = join(folder, volume.metadata.name ?? '');
  if (own === named || !existsSync(own)) return named;
  const isInOriginal = existsSync(join(named, '..', '..', 'nodes'));
  if (isInOriginal || !(await hasFiles(named))) return own;
  throw new Error(`volume ${volume.metadata.name} is both in ${own} and in ${named}: move the outdated one away`);
}

/** @param folder absolute path, for these volumes only @returns a function that ends it */
export function offerFolders(context: ControllerContext, folder: string): () => void {
  const { client, log, informers } = context;
  const erase = async (name: string, path: string): Promise<void> => {
    // The news may be late, and the volume restored since.
    if (await orNull(client.resource(PERSISTENT_VOLUMES).get('', name))) return;
    await rm(path, { recursive: true, force: true });
  };
  const withdraw = offerStorageClass(context, folder);
  const off = informers.of(PERSISTENT_VOLUMES).onChange({
    delete(volume) {
      // A volume that was deleted by force may still have its claim, and may be created again for it.
      if (!isReleased(volume)) return;
      const { metadata, spec } = volume;
      const path = join(folder, metadata.name ?? '');
      const isHere = spec.hostPath?.path === path || isOwnVolume(volume);
      if (spec.persistentVolumeReclaimPolicy !== 'Delete' || !isHere) return;
      erase(metadata.name ?? '', path).catch((err: Error) =>
        log.warn('removing the folder of a deleted volume failed', { path, error: err.message }),
      );
    },
  });
  return () => {
    withdraw();
    off();
  };
}
