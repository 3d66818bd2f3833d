import { symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { KEEL_PROGRAM } from './binaries.js';

/** Puts links with etcd's names into `dir`, as the image has them. @returns a PATH that finds them, and this Node */
export function linkAsEtcd(dir: string): string {
  for (const [name, program] of Object.entries({ etcd: 'keel', etcdctl: 'keelctl', etcdutl: 'keelutl' }))
    symlinkSync(join(dirname(KEEL_PROGRAM), `${program}.js`), join(dir, name));
  return [dir, dirname(process.execPath), process.env.PATH].join(delimiter);
}
