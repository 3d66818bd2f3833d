import type { Pod } from '../../api/api-types.js';
import type { Informer, Informers } from '../../kit/index.js';
import { PODS } from '../../kit/index.js';

const BY_ADDRESS = 'address';

export class PodAddresses {
  readonly #pods: Informer<Pod>;
  readonly #early: (ip: string) => Pod | undefined;

  /** @param early finds pods of this machine whose status has not reached the server yet */
  constructor(informers: Informers, early: (ip: string) => Pod | undefined = () => undefined) {
    this.#early = early;
    this.#pods = informers.of(PODS);
    this.#pods.addIndex(BY_ADDRESS, addressesOf);
  }

  find(ip: string): Pod | undefined {
    return this.#pods.byIndex(BY_ADDRESS, ip)[0] ?? this.#early(ip);
  }

  whenSynced(): Promise<void> {
    return this.#pods.whenSynced();
  }
}

/** Finished pods have released their address; pods on the host network have none of their own. */
function addressesOf({ spec, status }: Pod): readonly string[] {
  const { podIP, podIPs, phase } = status;
  if (spec.hostNetwork === true || phase === 'Succeeded' || phase === 'Failed') return [];
  return podIPs?.map(({ ip }) => ip) ?? (podIP ? [podIP] : []);
}

/**
 * Source address of a forwarded connection: the client's own, if both ends are processes of this machine, so that the
 * pod sees the caller. Undefined: the system chooses.
 */
export function ownAddress(client: string, target: string): string | undefined {
  const isLoopback = (ip: string): boolean => ip.startsWith('127.');
  return client !== '127.0.0.1' && isLoopback(client) && isLoopback(target) ? client : undefined;
}
