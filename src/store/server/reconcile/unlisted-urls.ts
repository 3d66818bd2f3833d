import type { Disk } from '../../../base/util/interfaces/env.js';
import { isGiven } from '../../peer/index.js';
import type { InitialMember } from '../config.js';
import { bestEffort } from '../data-dir/damage.js';
import { readNote, setNote } from '../data-dir/markers.js';

/**
 * Keeps the recorded peer URLs that the last --members-file did not name, in the note `member/unlisted`. Copies need that file to find
 * each other, and their record may still name a live member. If they later run without the file, only this note tells them from peers that
 * have moved.
 */
export class UnlistedUrls {
  readonly #disk: Disk;
  readonly #dataDir: string;
  #urls: readonly string[];

  constructor(disk: Disk, dataDir: string) {
    this.#disk = disk;
    this.#dataDir = dataDir;
    this.#urls = readNote(disk, dataDir, 'unlisted')?.split(' ') ?? [];
  }

  get urls(): readonly string[] {
    return this.#urls;
  }

  update(recorded: readonly InitialMember[], listed: readonly InitialMember[]): void {
    const listedUrls = listed.flatMap(({ peerUrls }) => peerUrls);
    const urls = recorded.flatMap(({ peerUrls }) => (isGiven(peerUrls, listedUrls) ? [] : peerUrls));
    if (urls.join() === this.#urls.join()) return;
    this.#urls = urls;
    bestEffort(() => setNote(this.#disk, this.#dataDir, 'unlisted', urls.join(' ') || null));
  }
}
