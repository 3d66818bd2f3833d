/** What the programs do under etcd's names, which the image gives them as links. */
import { writeFileSync } from 'node:fs';
import { basename } from 'node:path';

type EtcdName = 'etcd' | 'etcdctl' | 'etcdutl';

/** Whether this process was started by a link of that name. Node does not resolve the link in `process.argv`. */
export function isStartedAs(name: EtcdName): boolean {
  return basename(process.argv[1] ?? '') === name;
}

/**
 * Makes `ps` and `pgrep` show that name in place of `node`, since start scripts find the process by it. The original command line
 * in /proc is overwritten.
 */
export function showAs(name: EtcdName): void {
  process.title = [name, ...process.argv.slice(2)].join(' ');
  if (process.platform !== 'linux') return;
  try {
    // The title also sets the short name, to its first 15 characters. `pgrep -x`, `pidof` and `killall` need the bare name.
    writeFileSync('/proc/self/comm', name);
  } catch {
    // Without a writable /proc, the command line alone has the name.
  }
}
