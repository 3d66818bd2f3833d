/** Addresses and names of the server. */
import { isIPv6 } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { numberToIpv4, parseIpv4Range } from '../apiserver/kinds/ip.js';
import { KubeConfigError } from './options.js';

const WILDCARDS = ['0.0.0.0', '::', ''];
/** Addresses in a /8, the largest range for Services. */
const SIZE_MAX = 2 ** 24;

/** Address that other machines are told to use. */
export function advertisedAddress(bind: string, given: string | undefined): string {
  if (given !== undefined) return given;
  return WILDCARDS.includes(bind) ? (machineAddresses().find((one) => !one.includes(':')) ?? '127.0.0.1') : bind;
}

/** Host by which clients on this machine reach the server. */
export function localHost(bind: string): string {
  if (bind === '::1') return '[::1]';
  if (WILDCARDS.includes(bind)) return '127.0.0.1';
  return isIPv6(bind) ? `[${bind}]` : bind;
}

/** Names and addresses that the server's certificate must cover. */
export function serverHosts(bind: string, serviceIp: string, more: readonly (string | undefined)[]): string[] {
  const hosts = [
    'localhost',
    '127.0.0.1',
    '::1',
    'kubernetes',
    'kubernetes.default',
    'kubernetes.default.svc',
    'kubernetes.default.svc.cluster.local',
    serviceIp,
    hostname().toLowerCase(),
    ...(WILDCARDS.includes(bind) ? machineAddresses() : [bind]),
    ...more.filter((one): one is string => one !== undefined),
  ];
  return [...new Set(hosts)];
}

function machineAddresses(): string[] {
  return Object.values(networkInterfaces())
    .flatMap((list) => list ?? [])
    .filter((one) => !one.internal && !one.address.startsWith('fe80:'))
    .map((one) => one.address);
}

/** Tenth address of the Services' range, where clusters have their DNS. */
export function dnsIp(serviceCidr: string): string {
  const { first = 0, last = 0 } = parseIpv4Range(serviceCidr) ?? {};
  return numberToIpv4(Math.min(first + 9, last));
}

/** First usable address of a range: that of the Service `kubernetes`. @throws KubeConfigError */
export function firstServiceIp(cidr: string): string {
  const range = parseIpv4Range(cidr);
  if (range === undefined || range.last - range.first >= SIZE_MAX) {
    throw new KubeConfigError(`--service-cluster-ip-range: ${JSON.stringify(cidr)} is no range of IPv4 addresses`);
  }
  return numberToIpv4(range.first);
}
