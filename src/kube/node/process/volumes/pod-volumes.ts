import { chmod, mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod, Volume } from '../../../api/api-types.js';
import { claimNameOf } from '../../../api/pod-claims.js';
import { parseQuantity, quantityValue } from '../../../api/quantity.js';
import { volumeSources } from '../../../apiserver/kinds/index.js';
import type { ControllerContext } from '../../../kit/index.js';
import { allMounts, mountError, mountedVolumes } from '../../spec/volumes.js';
import { openClaim, unknownKind } from './claim.js';
import { openHostPath } from './host-path.js';
import type { Ownership } from './ownership.js';
import { giveToGroup, ownershipOf } from './ownership.js';
import { TextVolume } from './text-volume.js';

export interface PodVolumesOptions {
  /** Folder of this pod. `volumes/` in it belongs to this class, and is removed by `close`. */
  readonly dir: string;
  readonly context: ControllerContext;
  /** Containers have views of their own, see `view.ts`. */
  readonly hasViews: boolean;
  /** Mounts memory at a folder, as the pod's containers see it. Absent: such volumes are plain folders. */
  readonly mountMemory?: MountMemory | undefined;
  /** The node's folder for the volumes of claims. */
  readonly claimedDir?: string | undefined;
}

/** @param options of tmpfs(5); a folder that has its mount keeps it */
export type MountMemory = (folder: string, options: readonly string[]) => Promise<void>;

export class PodVolumes {
  readonly #dir: string;
  readonly #context: ControllerContext;
  readonly #hasViews: boolean;
  readonly #mountMemory: MountMemory | undefined;
  readonly #claimedDir: string | undefined;
  readonly #texts = new Map<string, TextVolume>();
  readonly #closing = new AbortController();

  constructor({ dir, context, hasViews, mountMemory, claimedDir }: PodVolumesOptions) {
    this.#dir = join(dir, 'volumes');
    this.#context = context;
    this.#hasViews = hasViews;
    this.#mountMemory = mountMemory;
    this.#claimedDir = claimedDir;
  }

  /**
   * Opens the volumes that containers mount. Can be repeated after a failure, and by a process that takes the pod over:
   * an emptyDir keeps its content.
   * @returns paths by the volume's name: folders, for hostPath also files
   * @throws RuntimeError FailedMount `MountVolume.SetUp failed for volume "v" : configmap "x" not found`
   */
  async open(pod: Pod): Promise<ReadonlyMap<string, string>> {
    const owner = ownershipOf(pod, this.#hasViews);
    await mkdir(this.#dir, { recursive: true });
    await chmod(this.#dir, owner.open ? 0o711 : 0o700);
    const paths = new Map<string, string>();
    for (const volume of mountedVolumes(pod)) {
      try {
        paths.set(volume.name, await this.#open(pod, volume, owner));
      } catch (err) {
        throw mountError(volume, err as Error);
      }
    }
    return paths;
  }

  /**
   * Takes a newer version of the pod: updates downward API files, and stops waiting for claims once the pod is being
   * deleted.
   */
  changed(pod: Pod): void {
    if (pod.metadata.deletionTimestamp !== undefined) this.#closing.abort();
    for (const volume of this.#texts.values()) volume.changed(pod);
  }

  /** Removes everything except folders of the machine and of claims. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([...this.#texts.values()].map((volume) => volume.close()));
    this.#texts.clear();
    await rm(this.#dir, { recursive: true, force: true });
  }

  async #open(pod: Pod, volume: Volume, owner: Ownership): Promise<string> {
    const path = join(this.#dir, volume.name);
    if (TextVolume.is(volume)) {
      // Already open, from an attempt that failed for another volume. Its token is still valid.
      if (this.#texts.has(volume.name)) return path;
      const made = new TextVolume({ path, pod, volume, owner, context: this.#context });
      this.#texts.set(volume.name, made);
      try {
        return await made.open();
      } catch (err) {
        this.#texts.delete(volume.name);
        await made.close();
        throw err;
      }
    }
    if (volume.emptyDir) {
      await this.#openEmpty(pod, volume, path, owner);
      return path;
    }
    if (volume.hostPath) return openHostPath(volume.hostPath.path, volume.hostPath.type);
    const claim = claimNameOf(pod, volume);
    if (claim === undefined) throw unknownKind(volumeSources(volume)[0]);
    const isReadOnly = volume.persistentVolumeClaim?.readOnly === true;
    const request = { pod, claim, isReadOnly, owner, signal: this.#closing.signal, claimedDir: this.#claimedDir };
    return openClaim(request, this.#context);
  }

  async #openEmpty(pod: Pod, { name, emptyDir }: Volume, path: string, { group }: Ownership): Promise<void> {
    const { medium, sizeLimit } = emptyDir ?? {};
    const isNew = (await mkdir(path, { recursive: true })) !== undefined;
    if (isNew) await chmod(path, 0o777);
    // Parts of a volume are made here, where the mount is not seen.
    const hasParts = allMounts(pod).some((mount) => mount.name === name && (mount.subPath || mount.subPathExpr));
    if (medium === 'Memory' && this.#mountMemory !== undefined && !hasParts) {
      const size = sizeLimit === undefined ? [] : [`size=${quantityValue(parseQuantity(sizeLimit))}`];
      const mode = group === undefined ? ['mode=777'] : ['mode=2777', `gid=${group}`];
      await this.#mountMemory(path, [...mode, ...size]);
    } else if (group !== undefined) await giveToGroup(path, group);
  }
}
