/**
 * Network in which each pod has an interface and all ports for itself:
 *
 *   machine: keel244-0 ---- bridge in a namespace of its own ---- eth0 of each pod
 *
 * All addresses lie in 127.0.0.0/8, so that no network of the user is hidden. A pod keeps 127.0.0.1 for itself; the
 * rest of this range leads to the machine, where Services, DNS and the API server listen. Away from the machine's own
 * interfaces the bridge is out of reach of its firewall, which may refuse to forward.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { IGNORE_USER_SIGNALS } from '../../../../base/util/runtime/user-signals.js';
import { numberToIpv4, parseIpv4Range } from '../../../apiserver/kinds/index.js';
import type { Logger } from '../../../kit/index.js';
import { Holder } from '../holder.js';
import { TOOLS_PATH } from '../machine.js';
import { closeEgress, isIsolated, openEgress, outerAddress } from './egress.js';

/** Time for a connection from the bridge: a firewall may stay silent. */
const CHECK_MS = 1000;

export interface PodNetworkOptions {
  /** Addresses of the cluster's pods, in 127.0.0.0/8, which no other process on this machine uses. */
  readonly range: string;
  /** Records the namespace of the bridge, which goes on with the pods if this process is killed. */
  readonly file: string;
  /** True opens it also where pods cannot reach other machines, but this one can. */
  readonly isForced: boolean;
  readonly log: Logger;
}

export class PodNetwork {
  /** Address of the machine, as pods see it. */
  readonly machineIp: string;
  readonly #range: string;
  readonly #link: string;
  readonly #bridge: Holder;
  readonly #file: string;
  #stopEgress: (() => Promise<void>) | undefined;

  private constructor(range: string, machineIp: string, link: string, bridge: Holder, file: string) {
    this.#file = file;
    this.machineIp = machineIp;
    this.#range = range;
    this.#link = link;
    this.#bridge = bridge;
  }

  /** @throws Error if the machine lacks the tools, the rights or the way out, or if its firewall stops pods */
  static async open({ range, file, isForced, log }: PodNetworkOptions): Promise<PodNetwork> {
    const { cidr, first } = parseIpv4Range(range) ?? { cidr: range, first: 0 };
    if (!cidr.startsWith('127.')) throw new Error(`${range} is outside of 127.0.0.0/8`);
    if (process.platform !== 'linux' || process.getuid?.() !== 0)
      throw new Error('networks of their own need Linux and root');
    const link = linkOf(cidr);
    const machineIp = numberToIpv4(first);
    const machine = `nsenter --target ${process.pid} --net`;
    const script = `
if ! ip link show machine >/dev/null 2>&1; then
  ${machine} ip link del ${link} 2>/dev/null || :
  ip link add name pods type bridge
  ip link set pods up
  ip link add name machine type veth peer name ${link} netns ${process.pid}
  ip link set machine master pods up
fi
echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
ip addr replace ${outerAddress(machineIp)}/32 dev pods
ip route replace ${machineIp} dev pods
${machine} sh -c 'set -e
  echo 1 >/proc/sys/net/ipv4/conf/${link}/route_localnet
  ip link set ${link} up
  ip route flush table local dev ${link} || :
  ip route replace ${outerAddress(cidr)} dev ${link} table local'`;
    // Before any change of the machine, so that a later start can undo it.
    writeFileSync(rangeFile(file), cidr, { mode: 0o600 });
    try {
      const network = new PodNetwork(cidr, machineIp, link, await Holder.open(file, ['--net'], script), file);
      await network.#connect(isForced, log);
      return network;
    } catch (err) {
      await PodNetwork.remove(file, cidr);
      throw err;
    }
  }

  /** Range of the network that `open` has made with this file, if it was not closed. */
  static rangeOf(file: string): string | undefined {
    try {
      return parseIpv4Range(readFileSync(rangeFile(file), 'utf8'))?.cidr;
    } catch {
      return undefined;
    }
  }

  /** Removes the bridge, and with it all links, and all changes of the machine. No other process may use the range. */
  static async remove(file: string, range: string): Promise<void> {
    // The record stays if this fails, and the next start tries again.
    await closeEgress(linkOf(range), range).then(
      () => rmSync(rangeFile(file), { force: true }),
      () => {},
    );
    Holder.find(file)?.end();
  }

  async #connect(isForced: boolean, log: Logger): Promise<void> {
    this.#stopEgress = await openEgress(this.#link, this.#range, log).catch((err: Error) => {
      if (isIsolated()) return undefined;
      if (!isForced) throw err;
      log.warn('pods cannot reach other machines', { reason: err.message, see: 'docs/kubernetes/process-node.md' });
      return undefined;
    });
    await this.#checkFirewall().catch(async (err) => {
      await this.#stopEgress?.();
      throw err;
    });
  }

  /** Connects from the bridge to this process. @throws Error if the machine's firewall stops it */
  async #checkFirewall(): Promise<void> {
    const server = createServer((socket) => socket.destroy()).listen(0, this.machineIp);
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const client = `require('net').connect(${port}, '${this.machineIp}', () => process.exit()).setTimeout(${CHECK_MS}, () => process.exit(1))`;
    const enter = ['--target', String(this.#bridge.pid), '--net', process.execPath, '-e', IGNORE_USER_SIGNALS + client];
    const [status] = await once(spawn('nsenter', enter, { stdio: 'ignore', detached: true }), 'exit');
    server.close();
    if (status !== 0) throw new Error(`its firewall stops connections from ${this.#link}`);
  }

  /** Commands that connect a new network namespace, from inside; once more, they repair the machine's route. */
  plug(ip: string): string {
    const outer = outerAddress(ip);
    const port = `pod${ip.split('.').slice(2).join('-')}`;
    return `
if ! ip link show eth0 >/dev/null 2>&1; then
  echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
  nsenter --target ${this.#bridge.pid} --net ip -force -batch - 2>/dev/null <<END || :
link del ${port}
link add name ${port} type veth peer name eth0 netns $$
link set ${port} master pods up
END
  ip link set lo up
  # A pod that has outlived an earlier bridge has lost it already.
  ip addr del 127.0.0.1/8 dev lo 2>/dev/null || :
  ip -batch - <<END
addr replace 127.0.0.1/32 dev lo
addr add ${ip}/32 dev eth0 scope global
addr add ${outer}/32 dev eth0 scope global
link set eth0 up
route add ${this.#range} dev eth0 src ${ip}
route add ${outerAddress(this.#range)} dev eth0 src ${outer}
route add 127.0.0.0/8 via ${this.machineIp} src ${ip}
route add default via ${this.machineIp} src ${outer}
END
fi
nsenter --target ${process.pid} --net ip route replace ${ip} dev ${this.#link} table local src ${this.machineIp}`;
  }

  /** Ends the machine's route to a pod. Its interface goes with its namespace. */
  async unplug(ip: string): Promise<void> {
    const env = { PATH: TOOLS_PATH };
    const child = spawn('ip', ['route', 'del', ip, 'dev', this.#link, 'table', 'local'], { env, stdio: 'ignore' });
    // A route that stays is replaced by that of the next pod with this address.
    await once(child, 'exit').catch(() => {});
  }

  async close(): Promise<void> {
    await this.#stopEgress?.();
    await PodNetwork.remove(this.#file, this.#range);
  }
}

function linkOf(range: string): string {
  return `keel${range.split('.').slice(1, 3).join('-')}`;
}

function rangeFile(file: string): string {
  return `${file}.range`;
}
