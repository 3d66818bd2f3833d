/** Parts of the server that keelutl needs for a stopped member or a backup, and that the package does not export. */
export * from '../server/backup/index.js';
export { inspect } from '../server/data-dir/inspect.js';
export { type MembersAt, readListedMembers } from '../server/data-dir/listed-members.js';
export { readNote } from '../server/data-dir/markers.js';
export { ownPaths } from '../server/data-dir/own-files.js';
export { lockFile, logFolder, markFile, storeFolder } from '../server/data-dir/paths.js';
export {
  COPIES_HAVE_NO_KEYS,
  isMarker,
  openClientSnapshot,
  openPinSnapshot,
  readCheckpointBlocks,
} from '../server/index.js';
