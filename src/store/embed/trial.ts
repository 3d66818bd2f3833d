/** Parts of the server that `keel try` needs, and that the package does not export. */
export { defaultQuotaBytes } from '../server/config.js';
export { agrees, DISPUTES, type Dispute } from '../server/state/disputed-entries.js';
export { parseListenUrl } from './listen-url.js';
export { PeerProbe } from './peer-probe.js';
