import { ETCD_VERSION } from '../../base/release/versions.js';
import { isStartedAs } from './as-etcd.js';

/** Name in help, errors and completion scripts. */
export const PROGRAM = isStartedAs('etcdctl') ? 'etcdctl' : 'keelctl';
/** etcdctl version with the same commands, flags, output and exit codes. */
export const VERSION = ETCD_VERSION;
export const API_VERSION = VERSION.replace(/\.\d+$/, '');
