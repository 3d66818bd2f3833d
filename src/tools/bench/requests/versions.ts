import { GrpcCode } from '../../../client/index.js';
import type { CallError } from '../connection.js';
import type { RequestLoad } from '../options.js';
import type { Site } from '../work.js';

const KEY_DIGITS_MIN = 4;
/** An older etcd loads the values of a page even if only the keys are asked for. */
const PAGE = { keys: 5000, bytes: 32 << 20 };
/** A put that exceeds the quota may still be applied. */
const NEVER_APPLIED = new Set<number | null>([
  GrpcCode.INVALID_ARGUMENT,
  GrpcCode.PERMISSION_DENIED,
  GrpcCode.FAILED_PRECONDITION,
  GrpcCode.UNAUTHENTICATED,
]);

export interface VersionCheck {
  /** Acknowledged puts that the store does not have. */
  missing: number;
  /** Puts that the store has beyond the acknowledged and the uncertain ones. */
  surplus: number;
  /** Describes the first key with a wrong version. */
  example?: string;
}

/** An overwrite hides a lost put, but a key's version counts every put. So this counts the puts of each key too. */
export class KeyVersions {
  readonly #site: Site;
  readonly #digits: number;
  readonly #pageKeys: number;
  readonly #acknowledged: Float64Array;
  readonly #uncertain: Float64Array;

  constructor({ keys, valueBytes }: RequestLoad, site: Site) {
    this.#site = site;
    this.#digits = Math.max(KEY_DIGITS_MIN, String(keys - 1).length);
    this.#pageKeys = Math.min(PAGE.keys, Math.ceil(PAGE.bytes / valueBytes));
    this.#acknowledged = new Float64Array(keys);
    this.#uncertain = new Float64Array(keys);
  }

  suffixOf(key: number): string {
    return String(key).padStart(this.#digits, '0');
  }

  acknowledgedOf(key: number): number {
    return this.#acknowledged[key]!;
  }

  record(key: number, error: CallError | null): void {
    if (error === null) this.#acknowledged[key]!++;
    else if (!NEVER_APPLIED.has(error.code) && error.message !== 'etcdserver: too many requests')
      this.#uncertain[key]!++;
  }

  /** Reads the versions with linearizable reads. @param sent the puts so far, which have taken the keys in turn */
  async check(sent: number): Promise<VersionCheck> {
    const { client, prefix, signal } = this.#site;
    const nameOf = (key: number): string => prefix + this.suffixOf(key);
    const keys = Math.min(sent, this.#acknowledged.length);
    const found: VersionCheck = { missing: 0, surplus: 0 };
    for (let first = 0; first < keys; first += this.#pageKeys) {
      const last = Math.min(keys, first + this.#pageKeys) - 1;
      const { kvs } = await client.get(nameOf(first), { rangeEnd: `${nameOf(last)}\0`, keysOnly: true, signal });
      const versions = new Map(kvs.map(({ key, version }) => [`${key}`, version]));
      for (let key = first; key <= last; key++) {
        const version = versions.get(nameOf(key)) ?? 0;
        const min = this.#acknowledged[key]!;
        const max = min + this.#uncertain[key]!;
        found.missing += Math.max(0, min - version);
        found.surplus += Math.max(0, version - max);
        if (version < min || version > max)
          found.example ??= `${nameOf(key)} has version ${version} after ${min} acknowledged and ${max - min} uncertain puts`;
      }
    }
    return found;
  }
}
