/**
 * Forwarding of IPv4, which answers to pods need on the interface where they arrive. It is turned on for each interface
 * with the value 2: the kernel takes any but 0, and others write 1, also by `ip_forward`. So the settings themselves
 * tell whose they are, even after a crash.
 */
import { readdirSync, readFileSync } from 'node:fs';

const CONF = '/proc/sys/net/ipv4/conf';
const OURS = '2';

/** Commands that turn it on for all interfaces that lack it, present and to come. */
export const FORWARDING_ON = replace('0', OURS);
/** Commands that undo this, except where others have turned it on since. */
export const FORWARDING_OFF = replace(OURS, '0');

function replace(from: string, to: string): string {
  // An interface may go at any time.
  return `for file in $(grep -lsx ${from} ${CONF}/*/forwarding); do
  case $file in */all/*) ;; *) echo ${to} >"$file" || [ ! -e "$file" ] ;; esac
done`;
}

/** Interfaces that forward because others want it; null for all of them. */
export function forwardedByOthers(): string[] | null {
  if (isTheirs('all')) return null;
  return readdirSync(CONF).filter((name) => name !== 'default' && isTheirs(name));
}

function isTheirs(name: string): boolean {
  try {
    return !['0', OURS].includes(readFileSync(`${CONF}/${name}/forwarding`, 'latin1').trim());
  } catch {
    // The interface has just gone.
    return false;
  }
}
