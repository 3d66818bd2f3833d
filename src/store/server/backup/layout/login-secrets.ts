/**
 * Keeps login tokens out of the backup. The entry of a login has the secret of its simple token, and a restore has no use for it.
 * docs/internals/backup.md#logins says what the link still tells of it.
 */
import { EntryType, InternalKind, Reader } from '../../../../base/wire/index.js';
import type { Entry } from '../../../raft/index.js';
import { linkSum } from './layout.js';

const LENGTH_DELIMITED = 2;
const LOGIN_TAG = InternalKind.AUTHENTICATE * 8 + LENGTH_DELIMITED;
const NAME_TAG = 8 + LENGTH_DELIMITED;
const ANY_MESSAGE = { name: 'InternalRaftRequest', fields: {} };

export function hasSecrets(entry: Entry): boolean {
  return entry.type === EntryType.NORMAL && secretsIn(entry.data).length > 0;
}

/**
 * Overwrites the secrets in a copy of an entry. The copy keeps its length and its link, so every release can verify it, and join it to the
 * files of any other member.
 */
export function eraseSecrets({ term, data }: Entry): void {
  const secrets = secretsIn(data);
  const link = linkSum(term, data);
  for (const secret of secrets) secret.fill(0);
  restoreSum(secrets, link, () => linkSum(term, data));
}

/** Returns views of all strings in a login but the user's name. Besides the token, etcd's message has a field for the password. */
function secretsIn(data: Buffer): Buffer[] {
  const reader = new Reader(data);
  const secrets: Buffer[] = [];
  while (reader.pos < reader.end) {
    const kind = reader.tag();
    if (kind !== LOGIN_TAG) {
      reader.skip(kind, ANY_MESSAGE);
      continue;
    }
    const outer = reader.enter();
    while (reader.pos < reader.end) {
      const tag = reader.tag();
      if (tag !== NAME_TAG && (tag & 7) === LENGTH_DELIMITED) secrets.push(reader.bytes());
      else reader.skip(tag, ANY_MESSAGE);
    }
    reader.leave(outer);
  }
  return secrets;
}

/** A set of bits that are flipped together, and what that does to the checksum. */
interface Flip {
  readonly change: number;
  /** Has a bit for each of the places that `restoreSum` has chosen. */
  readonly places: number;
}

/**
 * Sets bits in the zeroed `blanks` until `sum` returns `wanted`. A CRC is linear, so Gaussian elimination finds them, and they depend on
 * the erased bytes only through `wanted`. The low bits are tried first, so that the bytes are control characters, which no token has.
 */
function restoreSum(blanks: readonly Buffer[], wanted: number, sum: () => number): void {
  const blankSum = sum();
  const chosen: (() => void)[] = [];
  /** Each has the highest changed bit that its index names, counted from the top. */
  const pivots: (Flip | undefined)[] = [];
  const reduced = (flip: Flip): Flip => {
    const pivot = pivots[Math.clz32(flip.change)];
    return pivot ? reduced({ change: flip.change ^ pivot.change, places: flip.places ^ pivot.places }) : flip;
  };
  let rest: Flip = { change: wanted ^ blankSum, places: 0 };
  for (let mask = 1; mask <= 0x80; mask <<= 1) {
    for (const blank of blanks) {
      for (let i = 0; i < blank.length && rest.change !== 0; i++) {
        blank[i] = mask;
        const flip = reduced({ change: sum() ^ blankSum, places: 0 });
        blank[i] = 0;
        if (flip.change === 0) continue;
        pivots[Math.clz32(flip.change)] = { change: flip.change, places: flip.places | (1 << chosen.length) };
        chosen.push(() => void (blank[i]! |= mask));
        rest = reduced(rest);
      }
    }
  }
  for (const [place, set] of chosen.entries()) if ((rest.places >>> place) & 1) set();
}
