/** Makes Services reachable on this machine: a listener for each of their addresses and ports that has endpoints. */
import type { ControllerContext, EventRecorder } from '../../../kit/index.js';
import type { PodAddresses } from '../pod-addresses.js';
import type { PolicyGate } from '../policy/policy-gate.js';
import type { ServiceTable } from '../service-table.js';
import type { Frontend, LocalNode } from './frontends.js';
import { frontendKey, frontendsOf } from './frontends.js';
import { serveHostPorts } from './host-ports.js';
import { Listener, problemOf } from './listener.js';
import type { OpenListener, Route, Source } from './route.js';
import type { Chooser } from './service-port.js';
import { ServicePort } from './service-port.js';
import { TcpRelay } from './tcp-relay.js';
import { UdpRelay } from './udp-relay.js';

export interface ServiceProxyOptions {
  readonly context: ControllerContext;
  readonly table: ServiceTable;
  readonly addresses: PodAddresses;
  readonly gate: PolicyGate;
  readonly nodes: readonly LocalNode[];
  /** See Source. Default: `ownAddress`. */
  readonly source?: Source;
}

interface Served {
  readonly ports: Map<string, ServicePort>;
  readonly listeners: Map<string, { frontend: Frontend; readonly listener: Listener }>;
}

export class ServiceProxy {
  readonly #options: ServiceProxyOptions;
  readonly #tcp: TcpRelay;
  readonly #chooser: Chooser;
  readonly #events: EventRecorder;
  readonly #served = new Map<string, Served>();
  #unfollow: () => void = () => {};
  #stopped = false;

  constructor(options: ServiceProxyOptions) {
    const { context, addresses, nodes } = options;
    const names = new Set(nodes.map(({ name }) => name));
    this.#options = options;
    this.#tcp = new TcpRelay(context.clock, options.source);
    this.#events = context.recorder('kube-proxy');
    this.#chooser = {
      now: () => context.clock.now(),
      random: () => context.random(),
      nodeOf: (client) => addresses.find(client)?.spec.nodeName,
      isLocal: (node) => names.has(node),
    };
  }

  start(): void {
    const { table, addresses, gate } = this.#options;
    // Sync the policies first: no connection may pass before they are known.
    void Promise.all([table.whenSynced(), addresses.whenSynced(), gate.whenSynced()]).then(() => {
      if (this.#stopped) return;
      const ends = [
        table.onChange((key) => this.#sync(key)),
        serveHostPorts({ ...this.#options, listen: (...place) => this.#listen(...place) }),
      ];
      this.#unfollow = () => ends.forEach((end) => void end());
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#unfollow();
    for (const { listeners } of this.#served.values()) for (const { listener } of listeners.values()) listener.close();
    this.#served.clear();
    this.#tcp.close();
  }

  #sync(key: string): void {
    const { table } = this.#options;
    const service = table.service(key);
    const served: Served = this.#served.get(key) ?? { ports: new Map(), listeners: new Map() };
    const wanted = new Map<string, Frontend>();
    if (service !== undefined) {
      const endpoints = table.endpoints(key);
      for (const frontend of this.#frontends(key)) {
        const port = served.ports.get(frontend.portName) ?? new ServicePort(frontend.portName, this.#chooser);
        served.ports.set(frontend.portName, port);
        port.update(service, endpoints);
        // Without a listener the system refuses connections, as a cluster does for a Service without endpoints.
        if (port.isServed(frontend)) wanted.set(frontendKey(frontend), frontend);
      }
    }
    for (const [at, { listener }] of served.listeners) {
      if (wanted.has(at)) continue;
      listener.close();
      served.listeners.delete(at);
    }
    for (const [at, frontend] of wanted) {
      const known = served.listeners.get(at);
      if (known !== undefined) known.frontend = frontend;
      else served.listeners.set(at, { frontend, listener: this.#open(key, served, frontend) });
    }
    if (served.listeners.size > 0) this.#served.set(key, served);
    else this.#served.delete(key);
  }

  #frontends(key: string): readonly Frontend[] {
    const { table, nodes } = this.#options;
    const service = table.service(key);
    return service === undefined ? [] : frontendsOf(service, nodes);
  }

  async #listen(protocol: string, ip: string, port: number, route: Route): Promise<OpenListener> {
    if (protocol === 'TCP') return this.#tcp.listen(ip, port, route);
    const { context, source } = this.#options;
    if (protocol === 'UDP') return new UdpRelay(context.clock, route, source).listen(ip, port);
    throw Object.assign(new Error(`${protocol} is not supported`), { code: 'EPROTONOSUPPORT' });
  }

  #open(key: string, served: Served, first: Frontend): Listener {
    const { context, gate } = this.#options;
    const at = frontendKey(first);
    const now = (): Frontend => served.listeners.get(at)?.frontend ?? first;
    const port = (): ServicePort | undefined => served.ports.get(now().portName);
    const route: Route = {
      backends: (client) => port()?.backends(now(), client) ?? [],
      allows: (client, backend) => gate.allows(client, backend, first.protocol),
      chose: (client, backend) => port()?.chose(client, backend),
    };
    return new Listener(first, {
      clock: context.clock,
      open: async (ip, number) => {
        // The endpoint itself already listens at the moved port.
        if (port()?.isAt(ip, number)) return { close() {} };
        return this.#listen(first.protocol, ip, number, route);
      },
      isTaken: (number) =>
        this.#frontends(key).some((one) => frontendKey(one) === frontendKey({ ...first, port: number })),
      report: (code, number) => void this.#report(key, first, code, number),
    });
  }

  async #report(key: string, frontend: Frontend, code: string, port: number): Promise<void> {
    const service = this.#options.table.service(key);
    const problem = await problemOf(frontend, code, port);
    if (service === undefined || problem === null) return;
    const [reason, text] = problem;
    const message = `${frontend.ip}:${frontend.port} of Service ${key} ${text}`;
    this.#options.context.log.warn(message, { reason });
    this.#events.event(service, 'Warning', reason, message);
  }
}
