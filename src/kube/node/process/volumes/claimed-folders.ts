/**
 * Offers folders of this machine for claims: a StorageClass whose volumes lie below one folder. The provisioner creates
 * the PersistentVolumes and pods create the folders. The folder of a released volume is removed with that volume.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { ControllerContext } from '../../../kit/index.js';
import { orNull, PERSISTENT_VOLUMES } from '../../../kit/index.js';
import { isReleased } from '../../../kit/volume-match.js';
import { offerStorageClass } from '../../runtime/storage-class.js';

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
      if (spec.persistentVolumeReclaimPolicy !== 'Delete' || spec.hostPath?.path !== path) return;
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
