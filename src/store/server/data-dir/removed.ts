/** Moves the data of a removed member aside, so that it can join its cluster again. */
import { basename } from 'node:path';
import type { Env } from '../../../base/util/interfaces/env.js';
import { segmentsAmong } from '../../storage/wal/index.js';
import { moveContent } from './damage.js';
import { readNote, setNote } from './markers.js';
import type { Folders } from './paths.js';
import { lockFile, logFolder, memberFolder, notePath, REMOVED_DATA, storeFolder } from './paths.js';

/** Makes `member/removed-<n>` a data directory with all of the member's files. After a crash, the next start continues. */
export function setRemovedAside({ disk, log }: Env, folders: Folders): void {
  const { dataDir } = folders;
  const [member, wal, store] = [memberFolder(dataDir), logFolder(folders), storeFolder(dataDir)];
  const used = [member, wal, store]
    .flatMap((dir) => disk.list(dir))
    .map((name) => Number(REMOVED_DATA.exec(name)?.[1] ?? 0));
  const continues = readNote(disk, dataDir, 'removed.moving') !== null;
  const aside = `${member}/removed-${Math.max(0, ...used) + (continues ? 0 : 1)}`;
  for (const dir of [logFolder({ dataDir: aside }), storeFolder(aside)]) disk.mkdirp(dir);
  for (const dir of [memberFolder(aside), aside, member]) disk.fsyncDir(dir);
  setNote(disk, dataDir, 'removed.moving', '');

  const segments = segmentsAmong(disk.list(wal)).map(({ name }) => name);
  const places = new Set([aside]);
  places.add(moveContent(disk, wal, segments, aside, 'member/wal'));
  places.add(moveContent(disk, store, disk.list(store), aside, 'member/keel'));
  // Do not keep `wal.path` with the old data, because the folder that the file names will hold the new member's log.
  setNote(disk, dataDir, 'wal.path', null);
  const staying = [lockFile(dataDir), notePath(dataDir, 'removed.moving')].map((path) => basename(path));
  const notes = disk.list(member).filter((name) => !staying.includes(name) && !disk.isDirectory(`${member}/${name}`));
  moveContent(disk, member, notes, aside, 'member');
  setNote(disk, dataDir, 'removed.moving', null);
  log.warn(
    'the data of this removed member was set aside, and it joins again; delete the old data once it is a voter',
    {
      caller: 'store/server/data-dir/removed.ts',
      to: [...places].join(' and '),
    },
  );
}
