import { ETCD_VERSION } from '../../base/util/versions.js';

/** Name in help and errors. */
export const PROGRAM = 'keelctl';
/** etcdctl version with the same commands, flags, output and exit codes. */
export const VERSION = ETCD_VERSION;
export const API_VERSION = VERSION.replace(/\.\d+$/, '');
