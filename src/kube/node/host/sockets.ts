/** Finds the sockets that listen at an address, and the processes that hold them. Source: proc(5). */
import { readdir, readFile, readlink } from 'node:fs/promises';

/** Tables of a protocol, and the state of its listening sockets. */
const PROTOCOLS: Readonly<Record<string, readonly [tables: readonly string[], state: string]>> = {
  TCP: [['tcp', 'tcp6'], '0A'],
  UDP: [['udp', 'udp6'], '07'],
};

/**
 * @param pid process whose network is meant
 * @returns inodes of sockets bound to this address, else of those bound to all; none except on Linux
 */
export async function socketsAt(
  protocol: string,
  ip: string,
  port: number,
  pid: number | 'self' = 'self',
): Promise<string[]> {
  const [tables, state] = PROTOCOLS[protocol] ?? [[], ''];
  // The tables have the four bytes in reverse order.
  const own = ip
    .split('.')
    .map((part) => hex(Number(part), 2))
    .reverse()
    .join('');
  const exact: string[] = [];
  const all: string[] = [];
  for (const table of tables) {
    const text = await readFile(`/proc/${pid}/net/${table}`, 'utf8').catch(() => '');
    for (const line of text.split('\n')) {
      const [, local = '', , is, , , , , , inode = ''] = line.trim().split(/\s+/);
      const [address = '', at] = local.split(':');
      if (is !== state || at !== hex(port, 4)) continue;
      if (address === own || address === `0000000000000000FFFF0000${own}`) exact.push(inode);
      else if (/^0+$/.test(address)) all.push(inode);
    }
  }
  return exact.length > 0 ? exact : all;
}

/** Inodes of a process's sockets; none if it has ended, or may not be read. */
export async function socketsOf(pid: number | string): Promise<string[]> {
  const found: string[] = [];
  for (const fd of await namesIn(`/proc/${pid}/fd`)) {
    const target = await readlink(`/proc/${pid}/fd/${fd}`).catch(() => '');
    const inode = /^socket:\[(\d+)\]$/.exec(target)?.[1];
    if (inode !== undefined) found.push(inode);
  }
  return found;
}

/** @returns `nginx (pid 812)`; undefined if that cannot be known */
export async function holderOf(protocol: string, ip: string, port: number): Promise<string | undefined> {
  const inodes = await socketsAt(protocol, ip, port);
  if (inodes.length === 0) return undefined;
  for (const pid of await namesIn('/proc')) {
    if (!/^\d+$/.test(pid)) continue;
    if (!(await socketsOf(pid)).some((inode) => inodes.includes(inode))) continue;
    const name = await readFile(`/proc/${pid}/comm`, 'utf8').catch(() => '');
    return `${name.trim()} (pid ${pid})`;
  }
  return undefined;
}

function hex(value: number, digits: number): string {
  return value.toString(16).toUpperCase().padStart(digits, '0');
}

function namesIn(folder: string): Promise<string[]> {
  return readdir(folder).catch(() => []);
}
