/**
 * Answers names of the cluster: the zone `cluster.local` and the reverse names of its addresses. Source: Kubernetes
 * DNS-Based Service Discovery 1.1.0. Independent of packets and sockets.
 */
import { isIPv4 } from 'node:net';
import type { Answer, SoaAnswer, SrvAnswer, StringAnswer, TxtAnswer } from 'dns-packet';
import type { Service } from '../../../api/api-types.js';
import type { Endpoint } from '../service-table.js';
import { CLUSTER_DOMAIN } from './resolv-conf.js';

/** Data of a zone. Keys are `namespace/name` of a Service. */
export interface ZoneView {
  hasNamespace(name: string): boolean;
  service(key: string): Service | undefined;
  endpoints(key: string): readonly Endpoint[];
  servicesAt(ip: string): readonly string[];
  servicesBehind(ip: string): readonly string[];
}

export interface ZoneAnswer {
  /** NOERROR without answers: the name exists, but has no record of this type. */
  readonly rcode: 'NOERROR' | 'NXDOMAIN';
  readonly answers: readonly Answer[];
  readonly additionals: readonly Answer[];
}

/** A record without its name; of the types that the zone has. */
type Data = Omit<StringAnswer, 'name'> | Omit<SoaAnswer, 'name'> | Omit<SrvAnswer, 'name'> | Omit<TxtAnswer, 'name'>;

/** Seconds. Short, because pods come and go. */
const TTL = 5;
const SCHEMA_VERSION = '1.1.0';
const REVERSE = '.in-addr.arpa';

export interface ClusterZoneOptions {
  readonly view: ZoneView;
  /** Address of the DNS server, for the name `ns.dns`. */
  readonly address: string;
  /** Serial number of the SOA record, such as seconds since the epoch. */
  readonly serial: number;
}

export class ClusterZone {
  readonly #view: ZoneView;
  readonly #address: string;
  readonly #soa: Data;

  constructor({ view, address, serial }: ClusterZoneOptions) {
    this.#view = view;
    this.#address = address;
    const names = { mname: `ns.dns.${CLUSTER_DOMAIN}`, rname: `hostmaster.${CLUSTER_DOMAIN}` };
    const times = { refresh: 7200, retry: 1800, expire: 86400, minimum: TTL };
    this.#soa = { type: 'SOA', ttl: TTL, data: { ...names, serial, ...times } };
  }

  /** Record that tells resolvers how long to cache negative answers. */
  get soa(): Answer {
    return { name: CLUSTER_DOMAIN, ...this.#soa };
  }

  /**
   * @param name in any case, without a dot at the end
   * @param type `A`, `ANY` ...
   * @returns undefined for a name outside of the cluster
   */
  answer(name: string, type: string): ZoneAnswer | undefined {
    const lower = name.toLowerCase();
    const records = lower.endsWith(REVERSE) ? this.#reverse(lower) : this.#inside(lower);
    if (records === 'elsewhere') return undefined;
    if (records === undefined) return { rcode: 'NXDOMAIN', answers: [], additionals: [] };
    const wanted = records.filter((one) => one.type === type || type === 'ANY' || one.type === 'CNAME');
    // Repeat the name in the case of the question, which some resolvers compare.
    const answers = wanted.map((one): Answer => ({ name, ...one }));
    return { rcode: 'NOERROR', answers, additionals: this.#targetsOf(answers) };
  }

  /** Addresses of SRV targets, which spare the client another query. */
  #targetsOf(answers: readonly Answer[]): Answer[] {
    const targets = new Set(answers.flatMap((one) => (one.type === 'SRV' ? [one.data.target] : [])));
    return [...targets].flatMap((target) => {
      const records = this.#inside(target);
      if (records === 'elsewhere') return [];
      return (records ?? []).filter((one) => one.type === 'A').map((one): Answer => ({ name: target, ...one }));
    });
  }

  /** Records of a name; undefined if it does not exist, 'elsewhere' if it is outside of the zone. */
  #inside(name: string): readonly Data[] | undefined | 'elsewhere' {
    if (name === CLUSTER_DOMAIN) return [this.#soa, { type: 'NS', ttl: TTL, data: `ns.dns.${CLUSTER_DOMAIN}` }];
    if (!name.endsWith(`.${CLUSTER_DOMAIN}`)) return 'elsewhere';
    const labels = name.slice(0, -CLUSTER_DOMAIN.length - 1).split('.');
    const branch = labels.pop();
    if (branch === 'svc') return this.#belowServices(labels);
    if (branch === 'pod') return this.#belowPods(labels);
    if (branch === 'dns-version' && labels.length === 0) return [{ type: 'TXT', ttl: TTL, data: SCHEMA_VERSION }];
    if (branch === 'dns' && labels.length === 0) return [];
    if (branch === 'dns' && labels.join('.') === 'ns') return [address(this.#address)];
    return undefined;
  }

  #belowPods(labels: readonly string[]): readonly Data[] | undefined {
    if (labels.length === 0) return [];
    const [dashed = '', namespace] = labels.length === 1 ? ['', labels[0]] : labels;
    if (labels.length > 2 || !this.#view.hasNamespace(namespace as string)) return undefined;
    if (labels.length === 1) return [];
    const ip = dashed.replaceAll('-', '.');
    return isIPv4(ip) ? [address(ip)] : undefined;
  }

  #belowServices(labels: string[]): readonly Data[] | undefined {
    const namespace = labels.pop();
    if (namespace === undefined) return [];
    const name = labels.pop();
    if (name === undefined) return this.#view.hasNamespace(namespace) ? [] : undefined;
    const key = `${namespace}/${name}`;
    const service = this.#view.service(key);
    if (service === undefined) return undefined;
    const below = labels.pop();
    if (below === undefined) return this.#serviceRecords(key, service);
    if (service.spec.type === 'ExternalName') return undefined;
    if (below.startsWith('_')) return this.#portRecords(key, service, below.slice(1), labels);
    if (labels.length > 0) return undefined;
    return someOf(
      this.#published(key, service)
        .filter((one) => hostnameOf(one) === below)
        .map(({ ip }) => address(ip)),
    );
  }

  #serviceRecords(key: string, service: Service): readonly Data[] | undefined {
    const { type, externalName, clusterIP = '' } = service.spec;
    if (type === 'ExternalName') return [{ type: 'CNAME', ttl: TTL, data: String(externalName).replace(/\.$/, '') }];
    if (!isHeadless(service)) return isIPv4(clusterIP) ? [address(clusterIP)] : [];
    return someOf(this.#published(key, service).map(({ ip }) => address(ip)));
  }

  /** Answers `_http._tcp`, and `_tcp` above it. @param more labels before the protocol */
  #portRecords(key: string, service: Service, protocol: string, more: readonly string[]): readonly Data[] | undefined {
    const named = (service.spec.ports ?? []).filter(
      (one) => one.name && (one.protocol ?? 'TCP').toLowerCase() === protocol,
    );
    if (more.length === 0) return named.length > 0 ? [] : undefined;
    const port = named.find(({ name }) => `_${name}` === more[0]);
    if (more.length > 1 || port === undefined) return undefined;
    const { name = '' } = port;
    const self = this.#nameOf(key);
    if (!isHeadless(service)) return [serviceRecord(port.port, self)];
    return someOf(
      this.#published(key, service).flatMap((one) => {
        const number = one.ports.get(name);
        return number === undefined ? [] : [serviceRecord(number, `${hostnameOf(one)}.${self}`)];
      }),
    );
  }

  #reverse(name: string): readonly Data[] | 'elsewhere' {
    const ip = name.slice(0, -REVERSE.length).split('.').reverse().join('.');
    if (!isIPv4(ip)) return 'elsewhere';
    const names = this.#view.servicesAt(ip).map((key) => this.#nameOf(key));
    if (names.length === 0) {
      for (const key of this.#view.servicesBehind(ip)) {
        const service = this.#view.service(key);
        if (service === undefined || !isHeadless(service)) continue;
        const found = this.#published(key, service).find((one) => one.ip === ip);
        if (found !== undefined) names.push(`${hostnameOf(found)}.${this.#nameOf(key)}`);
      }
    }
    return names.length === 0 ? 'elsewhere' : names.map((data) => ({ type: 'PTR', ttl: TTL, data }));
  }

  #nameOf(key: string): string {
    return `${key.split('/').reverse().join('.')}.svc.${CLUSTER_DOMAIN}`;
  }

  #published(key: string, service: Service): readonly Endpoint[] {
    const all = this.#view.endpoints(key).filter((one) => isIPv4(one.ip));
    return service.spec.publishNotReadyAddresses === true ? all : all.filter((one) => one.ready);
  }
}

function isHeadless(service: Service): boolean {
  return service.spec.clusterIP === 'None';
}

function hostnameOf({ hostname, ip }: Endpoint): string {
  return hostname === '' ? ip.replaceAll('.', '-') : hostname.toLowerCase();
}

/** By the specification, a headless Service without ready endpoints has no name. */
function someOf(records: readonly Data[]): readonly Data[] | undefined {
  return records.length === 0 ? undefined : records;
}

function address(ip: string): Data {
  return { type: 'A', ttl: TTL, data: ip };
}

function serviceRecord(port: number, target: string): Data {
  return { type: 'SRV', ttl: TTL, data: { priority: 0, weight: 100, port, target } };
}
