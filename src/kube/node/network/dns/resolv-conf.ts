/** Resolver configuration in the format of resolv.conf(5): parsed, derived for a pod, and written. */
import type { PodSpec } from '../../../api/api-types.js';

export interface ResolvConf {
  readonly nameservers: readonly string[];
  readonly searches: readonly string[];
  /** `ndots:5`, `edns0` */
  readonly options: readonly string[];
}

type PodDns = Pick<PodSpec, 'dnsPolicy' | 'hostNetwork' | 'dnsConfig'>;

export const CLUSTER_DOMAIN = 'cluster.local';

/** As many as resolvers read, and as Kubernetes allows. */
const NAMESERVERS_MAX = 3;
const SEARCHES_MAX = 32;

/**
 * @param nameserver address of the cluster's DNS server
 * @param machine resolver configuration of this machine
 * @returns configuration for the pod's /etc/resolv.conf
 */
export function podResolvConf(pod: PodDns, namespace: string, nameserver: string, machine: ResolvConf): ResolvConf {
  const base = baseOf(pod, namespace, nameserver, machine);
  const { nameservers = [], searches = [], options = [] } = pod.dnsConfig ?? {};
  const own = options.flatMap(({ name, value }) => (name ? [value ? `${name}:${value}` : name] : []));
  return {
    nameservers: unique([...base.nameservers, ...nameservers]).slice(0, NAMESERVERS_MAX),
    searches: unique([...base.searches, ...searches]).slice(0, SEARCHES_MAX),
    options: mergeOptions(base.options, own),
  };
}

function baseOf(
  { dnsPolicy = 'ClusterFirst', hostNetwork = false }: PodDns,
  namespace: string,
  nameserver: string,
  machine: ResolvConf,
): ResolvConf {
  if (dnsPolicy === 'None') return { nameservers: [], searches: [], options: [] };
  // A pod on the host network uses the machine's resolvers, unless its policy says otherwise.
  if (dnsPolicy === 'Default' || (dnsPolicy === 'ClusterFirst' && hostNetwork)) return machine;
  return {
    nameservers: [nameserver],
    searches: [...clusterSearches(namespace), ...machine.searches],
    options: ['ndots:5'],
  };
}

/** Domains in which pods of a namespace look for short names. */
export function clusterSearches(namespace: string): string[] {
  return [`${namespace}.svc.${CLUSTER_DOMAIN}`, `svc.${CLUSTER_DOMAIN}`, CLUSTER_DOMAIN];
}

/** Merges options by name; later ones win. */
function mergeOptions(base: readonly string[], more: readonly string[]): string[] {
  const nameOf = (option: string): string => option.split(':')[0] as string;
  const all = new Map([...base, ...more].map((option) => [nameOf(option), option]));
  return [...all.values()];
}

function unique(list: readonly string[]): string[] {
  return [...new Set(list)];
}

export function parseResolvConf(text: string): ResolvConf {
  const nameservers: string[] = [];
  const options: string[] = [];
  let searches: readonly string[] = [];
  for (const line of text.split('\n')) {
    const [keyword, ...values] = line
      .replace(/[#;].*$/, '')
      .trim()
      .split(/\s+/);
    if (keyword === 'nameserver' && values[0] !== undefined) nameservers.push(values[0]);
    // The last of these lines wins.
    if (keyword === 'search' || keyword === 'domain') searches = values.map((one) => one.replace(/(.)\.$/, '$1'));
    if (keyword === 'options') options.push(...values);
  }
  return { nameservers, searches: searches.filter((one) => one !== '.'), options };
}

export function resolvConfText({ nameservers, searches, options }: ResolvConf): string {
  const lines = [
    ...(searches.length === 0 ? [] : [`search ${searches.join(' ')}`]),
    ...nameservers.map((one) => `nameserver ${one}`),
    ...(options.length === 0 ? [] : [`options ${options.join(' ')}`]),
  ];
  return lines.map((line) => `${line}\n`).join('');
}
