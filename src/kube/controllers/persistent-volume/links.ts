/** Finds the claims that name a volume, and the volumes that name a claim. Either side may lack its reference. */
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/api-types.js';
import type { Informer, Informers } from '../../kit/index.js';
import { keyOf, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES } from '../../kit/index.js';

export const BIND_COMPLETED = 'pv.kubernetes.io/bind-completed';
const BY_VOLUME = 'volume-name';
const BY_CLAIM = 'claim-ref';

/** Returns the `namespace/name` of the volume's claim, if it has one. */
export function claimKeysOf({ spec: { claimRef } }: PersistentVolume): string[] {
  return claimRef ? [`${claimRef.namespace}/${claimRef.name}`] : [];
}

export class Links {
  readonly #claims: Informer<PersistentVolumeClaim>;
  readonly #volumes: Informer<PersistentVolume>;

  constructor(informers: Informers) {
    this.#claims = informers.of(PERSISTENT_VOLUME_CLAIMS);
    this.#volumes = informers.of(PERSISTENT_VOLUMES);
    this.#claims.addIndex(BY_VOLUME, ({ spec }) => (spec.volumeName ? [spec.volumeName] : []));
    this.#volumes.addIndex(BY_CLAIM, claimKeysOf);
  }

  claimsNaming(volume: PersistentVolume): PersistentVolumeClaim[] {
    return this.#claims.byIndex(BY_VOLUME, keyOf(volume));
  }

  volumesNaming(claim: PersistentVolumeClaim): PersistentVolume[] {
    return this.#volumes.byIndex(BY_CLAIM, keyOf(claim));
  }

  /**
   * Returns the claim whose data is on a volume without a claimRef, as after `kubectl replace`. No other claim may get
   * that volume. A claim that is still bound goes before one that had lost the volume earlier.
   */
  holderOf(volume: PersistentVolume): PersistentVolumeClaim | undefined {
    if (volume.spec.claimRef) return undefined;
    const bound = this.claimsNaming(volume).filter(
      ({ metadata }) => metadata.annotations?.[BIND_COMPLETED] !== undefined,
    );
    return bound.find(({ status }) => status.phase !== 'Lost') ?? bound[0];
  }
}
