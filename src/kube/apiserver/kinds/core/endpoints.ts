import type { Endpoint, EndpointSlice, EndpointSubset, Endpoints } from '../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain, checkQualifiedName } from '../../../api/names.js';
import { endpointIpCheck } from '../address-rules.js';
import { AGE, cutList, NAME, text, UNSET } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field, TextCheck } from '../field.js';
import { PROTOCOLS, validatePort } from '../field-rules.js';
import { isIp } from '../ip.js';
import type { KindSettings } from '../kind.js';

const SHOWN = 3;

function validateSubset(subset: Field<EndpointSubset>, checkAddress: TextCheck): void {
  const { addresses = [], notReadyAddresses = [], ports = [] } = subset.value;
  if (addresses.length === 0 && notReadyAddresses.length === 0) {
    subset.required('must specify `addresses` or `notReadyAddresses`');
  }
  for (const field of ['addresses', 'notReadyAddresses'] as const) {
    for (const address of subset.at(field).items()) {
      address.at('ip').matches(checkAddress);
      address.at('hostname').optional(checkDnsLabel);
      address.at('nodeName').optional(checkDnsSubdomain);
    }
  }
  for (const port of subset.at('ports').items()) {
    if (ports.length > 1) port.at('name').mandatory(checkDnsLabel);
    else port.at('name').optional(checkDnsLabel);
    validatePort(port.at('port'));
    port.at('appProtocol').optional(checkQualifiedName);
    port.at('protocol').mandatoryOneOf(PROTOCOLS);
  }
}

/** `10.0.0.1:80,[2001:db8::1]:80` */
function pairsText({ subsets = [] }: Endpoints): string {
  const pairs = subsets.flatMap(({ addresses = [], ports = [] }) => {
    const hosts = addresses.map(({ ip }) => (ip.includes(':') ? `[${ip}]` : ip));
    return ports.length === 0 ? hosts : ports.flatMap(({ port }) => hosts.map((host) => `${host}:${port}`));
  });
  return cutList(pairs, SHOWN);
}

export function endpointsKind({ loopback }: KindSettings) {
  return defineKind<Endpoints>({
    kind: 'Endpoints',
    plural: 'endpoints',
    shortNames: ['ep'],
    storageDir: 'services/endpoints',
    deprecation: 'v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice',
    allowCreateOnUpdate: true,
    validate(object) {
      for (const subset of object.at('subsets').items()) validateSubset(subset, endpointIpCheck(loopback));
    },
    columns: [NAME, text('Endpoints', 'Addresses and ports that are ready.', pairsText), AGE],
  });
}

const SLICE_ENDPOINTS_MAX = 1000;
const SLICE_PORTS_MAX = 20000;
const ADDRESSES_MAX = 100;

function validateEndpoint(endpoint: Field<Endpoint>, type: string, checkAddress: TextCheck): void {
  const addresses = endpoint.at('addresses');
  addresses.notEmpty('must contain at least 1 address');
  addresses.atMost(ADDRESSES_MAX);
  for (const address of addresses.items()) {
    if (type === 'FQDN') address.mandatory(checkDnsSubdomain);
    else {
      address.matches(checkAddress);
      const six = type === 'IPv6';
      if (!isIp(address.value) || address.value.includes(':') === six) continue;
      addresses.invalid(`must be an ${six ? 'IPv6' : 'IPv4'} address`, address.value);
    }
  }
  endpoint.at('hostname').optional(checkDnsLabel);
  endpoint.at('nodeName').optional(checkDnsSubdomain);
  const zones = new Set();
  for (const zone of endpoint.at('hints').at('forZones').items()) zone.at('name').once(zones);
}

export function endpointSliceKind({ loopback }: KindSettings) {
  return defineKind<EndpointSlice>({
    group: 'discovery.k8s.io',
    kind: 'EndpointSlice',
    hasGeneration: true,
    validate(object) {
      const { addressType } = object.value;
      object.at('addressType').mandatoryOneOf(['FQDN', 'IPv4', 'IPv6']);
      object.at('endpoints').atMost(SLICE_ENDPOINTS_MAX);
      const checkAddress = endpointIpCheck(loopback);
      for (const endpoint of object.at('endpoints').items()) validateEndpoint(endpoint, addressType, checkAddress);
      object.at('ports').atMost(SLICE_PORTS_MAX);
      const names = new Set();
      for (const port of object.at('ports').items()) {
        port.at('name').optional(checkDnsLabel);
        port.at('name').once(names);
        port.at('protocol').mandatoryOneOf(PROTOCOLS);
        port.at('appProtocol').optional(checkQualifiedName);
      }
    },
    validateUpdate: (object, old) => object.at('addressType').unchanged(old.addressType),
    columns: [
      NAME,
      text('AddressType', 'What its addresses are.', ({ addressType }) => addressType),
      text('Ports', 'Ports of every address.', ({ ports = [] }) => {
        const numbers = ports.map(({ port }) => String(port ?? '*'));
        return cutList(numbers, SHOWN, UNSET);
      }),
      text('Endpoints', 'The addresses.', ({ endpoints = [] }) => {
        const addresses = endpoints.flatMap((endpoint) => endpoint.addresses?.slice(0, 1) ?? []);
        return cutList(addresses, SHOWN, UNSET);
      }),
      AGE,
    ],
  });
}
