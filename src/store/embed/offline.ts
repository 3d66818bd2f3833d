/** Parts of the server that keelutl needs for a stopped member, and that the package does not export. */
export { openPinSnapshot, readCheckpointBlocks } from '../server/index.js';
