/** The names of the programs' processes: their own, or etcd's, which the image gives them as links. */
import { writeFileSync } from 'node:fs';
import { basename } from 'node:path';

const ETCD_NAMES = { keel: 'etcd', keelctl: 'etcdctl', keelutl: 'etcdutl' } as const;

type Program = keyof typeof ETCD_NAMES;
type EtcdName = (typeof ETCD_NAMES)[Program];

/** Whether this process was started by a link of that name. Node does not resolve the link in `process.argv`. */
export function isStartedAs(name: EtcdName): boolean {
  return basename(process.argv[1] ?? '') === name;
}

/**
 * Makes `ps`, `pgrep` and the kernel's messages call this process by its program's name, instead of `node` or `MainThread`.
 * Under etcd's name the command line in /proc is overwritten too, since start scripts find the process by it.
 */
export function showAs(program: Program): void {
  const link = ETCD_NAMES[program];
  const name = isStartedAs(link) ? link : program;
  if (name === link) process.title = [name, ...process.argv.slice(2)].join(' ');
  if (process.platform !== 'linux') return;
  try {
    // A title sets the short name to its first 15 characters, but `pgrep -x`, `pidof` and `killall` need the bare name.
    writeFileSync('/proc/self/comm', name);
  } catch {
    // Without a writable /proc, the command line alone has the name.
  }
}
