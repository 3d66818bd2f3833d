/**
 * The network of one trial. Each host has a line to its peers and another to the clients, so a fault of the first
 * leaves the member within reach of the measurement. Nothing is taken down: it all ends with the trial's namespaces.
 */
import { execFile } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import dns from 'dns-packet';

/** Three for the cluster, and one for a member that joins. */
export const HOSTS = [1, 2, 3, 4];
/** The trial's own address: clients and name server. */
const OWN_ADDRESS = '10.2.0.254';

/** The member m1 runs on host 1, and so on. */
export const hostOf = ({ name }: { name: string }): number => Number(name.slice(1));
export const peerAddress = (host: number): string => `10.1.0.${host}`;
export const clientAddress = (host: number): string => `10.2.0.${host}`;
export const hostName = (host: number): string => `m${host}.test`;
const mac = (host: number): string => `02:00:00:00:01:0${host}`;

const run = promisify(execFile);

/** Runs commands of `ip` in one process. @param prefix enters a host */
async function ip(commands: string[], prefix: string[] = []): Promise<void> {
  const [program, ...args] = [...prefix, 'ip', '-batch', '-'];
  const running = run(program!, args);
  running.child.stdin!.end(`${commands.join('\n')}\n`);
  await running;
}

export class Network {
  /** Names that get no answer from the name server. */
  readonly silentNames = new Set<string>();
  readonly #dir: string;
  readonly #tools: string;

  /** @param tools the folder with the compiled line.c */
  constructor(dir: string, tools: string) {
    this.#dir = dir;
    this.#tools = tools;
  }

  async create(): Promise<void> {
    await ip([
      'link set lo up',
      'link add name peers up type bridge',
      'link add name clients up type bridge',
      `address add ${OWN_ADDRESS}/24 dev clients`,
    ]);
    await Promise.all(HOSTS.map((host) => this.#createHost(host)));
  }

  /** @returns the command prefix that runs a program on this host */
  enter(host: number): string[] {
    return ['nsenter', `--net=${this.#namespace(host)}`];
  }

  /** Silently drops every packet between the host and its peers. */
  unplug(host: number): Promise<void> {
    return ip([`link set peer${host} nomaster`]);
  }

  plug(host: number): Promise<void> {
    return ip([`link set peer${host} master peers`]);
  }

  /** Silently drops the packets between two hosts, by sending them to a MAC address that no host has. */
  async separate(a: number, b: number): Promise<void> {
    await Promise.all([this.#setNeighbour(a, b, mac(0)), this.#setNeighbour(b, a, mac(0))]);
  }

  async reunite(a: number, b: number): Promise<void> {
    await Promise.all([this.#setNeighbour(a, b, mac(b)), this.#setNeighbour(b, a, mac(a))]);
  }

  #setNeighbour(host: number, other: number, address: string): Promise<void> {
    return ip([`neighbour replace ${peerAddress(other)} lladdr ${address} dev eth0`], this.enter(host));
  }

  /** Limits what reaches the host from its peers, behind a queue of 50 ms. */
  async throttle(host: number, megabytesPerSecond: number): Promise<void> {
    const tbf = `tbf rate ${megabytesPerSecond * 8}mbit burst 128k latency 50ms`;
    await run('tc', `qdisc replace dev peer${host} root ${tbf}`.split(' '));
  }

  async unthrottle(host: number): Promise<void> {
    await run('tc', `qdisc delete dev peer${host} root`.split(' '));
  }

  /** Delays each packet to and from the host's peers, and may lose some, for the rest of the trial. */
  async delay(host: number, ms: number, { lossPercent = 0 } = {}): Promise<void> {
    await run(join(this.#tools, 'line'), [`near${host}`, `far${host}`, String(ms), String(lossPercent)]);
    await ip([
      `link add name site${host} up type bridge`,
      `link set near${host} txqueuelen 10000 master peers up`,
      `link set far${host} txqueuelen 10000 master site${host} up`,
      `link set peer${host} master site${host}`,
    ]);
  }

  /** Starts a name server for the hosts' names, and makes it the only one that they ask. */
  async serveNames(): Promise<void> {
    const socket = createSocket('udp4').on('message', (packet, from) => {
      const { id, questions = [] } = dns.decode(packet);
      const { name = '', type } = questions[0] ?? {};
      if (this.silentNames.has(name)) return;
      const answers = HOSTS.filter((host) => type === 'A' && name === hostName(host)).map(
        (host): dns.Answer => ({ type: 'A', name, data: peerAddress(host) }),
      );
      const flags = dns.AUTHORITATIVE_ANSWER | dns.RECURSION_AVAILABLE;
      socket.send(dns.encode({ type: 'response', id, flags, questions, answers }), from.port, from.address);
    });
    await once(socket.bind(53, OWN_ADDRESS), 'listening');
    for (const [file, text] of [
      ['resolv.conf', `nameserver ${OWN_ADDRESS}\noptions timeout:10 attempts:2\n`],
      ['nsswitch.conf', 'hosts: files dns\n'],
    ] as const) {
      writeFileSync(join(this.#dir, file), text);
      await run('mount', ['--bind', join(this.#dir, file), join('/etc', file)]);
    }
  }

  #namespace(host: number): string {
    return join(this.#dir, `host${host}`);
  }

  async #createHost(host: number): Promise<void> {
    const namespace = this.#namespace(host);
    writeFileSync(namespace, '');
    await run('unshare', [`--net=${namespace}`, 'true']);
    await ip([
      `link add name peer${host} master peers up type veth peer name eth0 address ${mac(host)} netns ${namespace}`,
      `link add name client${host} master clients up type veth peer name eth1 netns ${namespace}`,
    ]);
    await ip(
      [
        `address add ${peerAddress(host)}/24 dev eth0`,
        `address add ${clientAddress(host)}/24 dev eth1`,
        ...['lo', 'eth0', 'eth1'].map((device) => `link set ${device} up`),
        // Some machines default to BBR, which throttles a connection for a moment every 10 s. That would look like a pause of the server.
        `route replace ${peerAddress(0)}/24 dev eth0 congctl cubic`,
        // Fixed neighbours: behind a router, no failed ARP tells that a host is gone.
        ...HOSTS.map((other) => `neighbour add ${peerAddress(other)} lladdr ${mac(other)} dev eth0`),
      ],
      this.enter(host),
    );
  }
}
