/** Ports that only root may listen on. Services with such ports are reached at others: 80 at 8080, 443 at 8443. */
import { readFileSync } from 'node:fs';

const MOVED_BY = 8000;
/** Bit of CAP_NET_BIND_SERVICE in the capabilities of a process (capabilities(7)). */
const MAY_BIND = 10n;
const USUAL = 1024;

/** Lowest port that this process may listen on: 0 for root. Read once. */
export function lowestPort(): number {
  known ??= read();
  return known;
}

let known: number | undefined;

function read(): number {
  try {
    const [, mask = '0'] = /^CapEff:\s*([0-9a-f]+)$/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
    if ((BigInt(`0x${mask}`) >> MAY_BIND) & 1n) return 0;
    return Number(readFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'utf8'));
  } catch {
    return process.getuid?.() === 0 ? 0 : USUAL;
  }
}

/** Port at which a Service's port is reached on this machine. */
export function reachedAt(port: number, lowest = lowestPort()): number {
  return port < lowest ? port + MOVED_BY : port;
}
