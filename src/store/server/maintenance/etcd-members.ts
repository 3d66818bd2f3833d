import { hex } from '../../../base/util/bytes/hex.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { PeerHub } from '../../peer/index.js';
import { bestEffort } from '../data-dir/damage.js';
import { readNote, setNote } from '../data-dir/markers.js';
import type { Membership } from '../state/membership.js';

export interface EtcdMembersParts {
  readonly env: Pick<Env, 'disk'>;
  readonly config: { readonly dataDir: string };
  readonly hub: Pick<PeerHub, 'runsEtcd' | 'versionOf'>;
  readonly membership: Membership;
}

/** Knows which members are etcd for certain. A note keeps that across a restart, since an etcd that is down cannot be asked. */
export class EtcdMembers {
  readonly #parts: EtcdMembersParts;
  readonly #noted: Set<bigint>;

  constructor(parts: EtcdMembersParts) {
    this.#parts = parts;
    const ids = readNote(parts.env.disk, parts.config.dataDir, 'etcd.members')?.match(/[0-9a-f]+/g) ?? [];
    this.#noted = new Set(ids.map((id) => BigInt(`0x${id}`)));
  }

  get exist(): boolean {
    return this.#parts.membership.all().some(({ id }) => this.#isEtcd(id));
  }

  /** Writes the note if a member has turned out to be an etcd, or no longer is one. */
  tick(): void {
    const { env, config, membership } = this.#parts;
    for (const { id } of membership.all()) {
      if (this.#isEtcd(id) === this.#noted.has(id)) continue;
      if (!this.#noted.delete(id)) this.#noted.add(id);
      const text = [...this.#noted].filter((noted) => !membership.isRemoved(noted)).map((noted) => hex(noted));
      bestEffort(() => setNote(env.disk, config.dataDir, 'etcd.members', text.join(' ') || null));
    }
  }

  /** Until it has told its version, a Keel behind an HTTP proxy looks like an etcd. */
  #isEtcd(id: bigint): boolean {
    const { hub } = this.#parts;
    return hub.versionOf(id) === null ? this.#noted.has(id) : hub.runsEtcd(id);
  }
}
