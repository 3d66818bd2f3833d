/** Default StorageClass, as small clusters have it: claims that name no class get a folder on a node. */

import { DEFAULT_STORAGE_CLASS } from '../../api/default-class.js';
import { OWN_PROVISIONER } from '../../api/own-nodes.js';
import type { ControllerContext } from '../../kit/index.js';
import { isAlreadyExists, STORAGE_CLASSES } from '../../kit/index.js';

const NAME = 'standard';
const RETRY_MS = 5000;

/**
 * Creates the class unless it exists; changes made to it stay.
 * @param path folder in which the volumes lie; default: the provisioner's own
 * @returns a function that ends the retries
 */
export function offerStorageClass({ client, clock, log }: ControllerContext, path?: string): () => void {
  let timer: unknown = null;
  let stopped = false;
  const offer = async (): Promise<void> => {
    try {
      await client.resource(STORAGE_CLASSES).create('', {
        apiVersion: 'storage.k8s.io/v1',
        kind: 'StorageClass',
        metadata: { name: NAME, annotations: { [DEFAULT_STORAGE_CLASS]: 'true' } },
        provisioner: OWN_PROVISIONER,
        allowVolumeExpansion: true,
        ...(path === undefined ? {} : { parameters: { path } }),
      });
    } catch (err) {
      if (stopped || isAlreadyExists(err)) return;
      log.warn(`the StorageClass "${NAME}" could not be made`, { error: (err as Error).message });
      timer = clock.setTimeout(() => void offer(), RETRY_MS);
    }
  };
  void offer();
  return () => {
    stopped = true;
    clock.clearTimeout(timer);
  };
}
