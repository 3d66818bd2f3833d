/** Keeps the stamps of a member's lineage (src/store/peer/identity/lineage.ts) in the note `member/stamps`. */
import { crc32c } from '../../../base/util/bytes/crc32c.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Disk, Env } from '../../../base/util/interfaces/env.js';
import type { Stamp } from '../../peer/index.js';
import { Lineage } from '../../peer/index.js';
import { bestEffort } from './damage.js';
import { readNote, setNote } from './markers.js';

/**
 * Gives a new stamp to a data directory that was just restored or started with --force-new-cluster, and forgets the stamps of its former
 * peers.
 */
export function stampAnew({ disk, crypto }: Env, dataDir: string, memberId: bigint): void {
  writeStamps(disk, dataDir, [[hex(memberId), crypto.randomBytes(8).toString('hex')]]);
}

export function openLineage(disk: Disk, dataDir: string): Lineage {
  // If the note cannot be written, the peers' next hellos tell the stamps again after a restart.
  return new Lineage(readStamps(disk, dataDir), (stamps) => bestEffort(() => writeStamps(disk, dataDir, stamps)));
}

function writeStamps(disk: Disk, dataDir: string, stamps: readonly Stamp[]): void {
  setNote(disk, dataDir, 'stamps', withSum(JSON.stringify(stamps)));
}

/** Returns no stamps if the note is damaged, since a wrong stamp would lock the member out of its own cluster. */
function readStamps(disk: Disk, dataDir: string): Stamp[] {
  const note = readNote(disk, dataDir, 'stamps') ?? '';
  const [json = ''] = note.split('\n');
  return json !== '' && withSum(json) === note ? JSON.parse(json) : [];
}

function withSum(json: string): string {
  return `${json}\n${crc32c(Buffer.from(json)) >>> 0}`;
}
