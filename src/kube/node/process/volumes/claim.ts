import { stat } from 'node:fs/promises';
import type { PersistentVolume, Pod } from '../../../api/api-types.js';
import { persistentVolumeSources } from '../../../apiserver/kinds/index.js';
import type { ControllerContext } from '../../../kit/index.js';
import { PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, sleep } from '../../../kit/index.js';
import { directoryOf } from './claimed-folders.js';
import { openHostPath } from './host-path.js';
import { checkMachine } from './machine-volumes.js';
import type { Ownership } from './ownership.js';
import { giveToGroup } from './ownership.js';

/** Time for which a pod waits for its claim, before it reports the reason and retries. */
const BOUND_WITHIN_MS = 10_000;
const POLL_MS = 100;

export interface ClaimRequest {
  readonly pod: Pod;
  readonly claim: string;
  readonly isReadOnly: boolean;
  readonly owner: Ownership;
  readonly signal: AbortSignal;
  readonly claimedDir: string | undefined;
}

/** @throws Error `error processing PVC ns/data: PVC is not bound` */
export async function openClaim(request: ClaimRequest, context: ControllerContext): Promise<string> {
  const volume = await boundVolume(request, context);
  const directory = await directoryOf(volume, request.claimedDir);
  await checkMachine(context, volume, request.pod, directory);
  const { spec } = volume;
  const { group } = request.owner;
  if (spec.volumeMode === 'Block') throw new Error('block volumes cannot be given to processes of this machine');
  // A new folder is writable for any user that the container may run as.
  if (spec.hostPath) return openHostPath(directory, spec.hostPath.type, 0o777);
  if (!spec.local) throw unknownKind(persistentVolumeSources(spec)[0]?.[0]);
  if (spec.mountOptions?.includes('ro') && !request.isReadOnly) {
    throw new Error(
      `volume ${volume.metadata.name} has the mount option ro: set readOnly in the pod's persistentVolumeClaim`,
    );
  }
  const path: string = spec.local.path;
  if ((await stat(path).catch(() => null)) === null) throw new Error(`path ${JSON.stringify(path)} does not exist`);
  if (group !== undefined) await giveToGroup(path, group);
  return path;
}

async function boundVolume(
  { pod, claim, signal }: ClaimRequest,
  context: ControllerContext,
): Promise<PersistentVolume> {
  const { clock, informers } = context;
  const { namespace = '' } = pod.metadata;
  const claims = informers.of(PERSISTENT_VOLUME_CLAIMS);
  const volumes = informers.of(PERSISTENT_VOLUMES);
  await Promise.all([claims.whenSynced(), volumes.whenSynced()]);
  const until = clock.elapsed() + BOUND_WITHIN_MS;
  for (;;) {
    const found = claims.get(namespace, claim);
    const volume = found?.status.phase === 'Bound' ? volumes.get('', found.spec.volumeName ?? '') : undefined;
    if (volume !== undefined) return volume;
    if (signal.aborted || clock.elapsed() >= until) {
      const why = found === undefined ? `persistentvolumeclaim ${JSON.stringify(claim)} not found` : 'PVC is not bound';
      throw new Error(`error processing PVC ${namespace}/${claim}: ${why}`);
    }
    await sleep(clock, POLL_MS, signal);
  }
}

/** Error for a volume that processes of this machine cannot use. @param kind `nfs`, `csi`, `iscsi` */
export function unknownKind(kind = 'unknown'): Error {
  return new Error(`no volume plugin matched: processes of this machine have no volumes of the kind ${kind}`);
}
