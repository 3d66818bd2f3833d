/** What lies between a process and the members: a load balancer with one address for all of them, or a NAT. */
import type { Net } from '../../../src/base/util/interfaces/env.js';
import type { SimConn } from '../../../src/sim/env/net/net-conn.js';

/** Time after which the NAT forgets a connection without traffic. It is just above the interval of the client's pings. */
export const NAT_MS = 6500;

/** Sends each new connection to the next member that is ready, and leaves open ones where they are, as a Service does. */
export function behindBalancer(net: Net, nextMember: () => string): Net {
  return { ...net, dial: () => net.dial(`${nextMember()}:2379`) };
}

/** Resets a connection at its first write after a silence. */
export function behindNat(net: Net, now: () => number, soon: (fn: () => void) => void): Net {
  const dial = (address: string) => {
    const conn = net.dial(address) as SimConn;
    const write = conn.write.bind(conn);
    let usedAt = now();
    conn.write = (chunks) => {
      if (now() - usedAt > NAT_MS) {
        soon(() => conn.break('ECONNRESET'));
        return true;
      }
      usedAt = now();
      return write(chunks);
    };
    return conn;
  };
  return { ...net, dial };
}
