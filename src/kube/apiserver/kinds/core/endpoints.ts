import type { Endpoint, EndpointSlice, EndpointSubset, Endpoints } from '../../../api/api-types.js';
import {
  checkDnsLabel,
  checkDnsSubdomain,
  checkDomain,
  checkLabelValue,
  checkQualifiedName,
} from '../../../api/names.js';
import { endpointIpCheck } from '../address-rules.js';
import { AGE, cutList, NAME, text, UNSET } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field, TextCheck } from '../field.js';
import { ifSet, matches, PROTOCOLS, validatePort } from '../field-rules.js';
import { checkCanonicalIp, checkIp, ipWarnings, isSix } from '../ip.js';
import type { KindSettings } from '../kind.js';

const SHOWN = 3;
const validateNodeName = ifSet<string>(matches(checkDnsSubdomain));
const validateProtocolName = ifSet<string>(matches(checkQualifiedName));

function validateSubset(subset: Field<EndpointSubset>, checkAddress: TextCheck): void {
  const { addresses = [], notReadyAddresses = [], ports = [] } = subset.value;
  if (addresses.length === 0 && notReadyAddresses.length === 0) {
    subset.required('must specify `addresses` or `notReadyAddresses`');
  }
  for (const field of ['addresses', 'notReadyAddresses'] as const) {
    for (const address of subset.at(field).items()) {
      address.at('ip').matches(checkAddress);
      address.at('hostname').optional(checkDnsLabel);
      validateNodeName(address.at('nodeName'));
    }
  }
  for (const port of subset.at('ports').items()) {
    if (ports.length > 1) port.at('name').mandatory(checkDnsLabel);
    else port.at('name').optional(checkDnsLabel);
    validatePort(port.at('port'));
    validateProtocolName(port.at('appProtocol'));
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
    warnings: ({ subsets = [] }) =>
      subsets.flatMap((subset, i) =>
        (['addresses', 'notReadyAddresses'] as const).flatMap((list) =>
          (subset[list] ?? []).flatMap(({ ip }, j) => ipWarnings(`subsets[${i}].${list}[${j}].ip`, ip)),
        ),
      ),
    columns: [NAME, text('Endpoints', 'Addresses and ports that are ready.', pairsText), AGE],
  });
}

const SLICE_ENDPOINTS_MAX = 1000;
const SLICE_PORTS_MAX = 20000;
const ADDRESSES_MAX = 100;
const HINTS_MAX = 8;

function validateEndpoint(endpoint: Field<Endpoint>, type: string, checkAddress: TextCheck): void {
  const addresses = endpoint.at('addresses');
  addresses.notEmpty('must contain at least 1 address');
  addresses.atMost(ADDRESSES_MAX);
  for (const address of addresses.items()) {
    if (type === 'FQDN') address.mandatory(checkDomain);
    if (type !== 'IPv4' && type !== 'IPv6') continue;
    const checkForm = type === 'IPv4' ? checkIp : checkCanonicalIp;
    const isAddress = checkForm(address.value).length === 0;
    address.matches(isAddress ? checkAddress : checkForm);
    if (isAddress && isSix(address.value) !== (type === 'IPv6'))
      addresses.invalid(`must be an ${type} address`, address.value);
  }
  if (endpoint.value.hostname !== undefined) endpoint.at('hostname').matches(checkDnsLabel);
  validateNodeName(endpoint.at('nodeName'));
  validateHints(endpoint.at('hints').at('forZones'), checkLabelValue);
  validateHints(endpoint.at('hints').at('forNodes'), checkDnsSubdomain);
}

function validateHints(hints: Field<{ name: string }[] | undefined>, check: TextCheck): void {
  if (hints.items().length > HINTS_MAX) return hints.atMost(HINTS_MAX);
  const names = new Set();
  for (const hint of hints.items()) {
    hint.at('name').once(names);
    hint.at('name').matches(check);
  }
}

/** Only an older version of the API could write this field. */
function dropTopology({ endpoints = [] }: EndpointSlice): void {
  for (const endpoint of endpoints) delete endpoint.deprecatedTopology;
}

export function endpointSliceKind({ loopback }: KindSettings) {
  return defineKind<EndpointSlice>({
    group: 'discovery.k8s.io',
    kind: 'EndpointSlice',
    hasGeneration: true,
    countsLabels: true,
    prepareForCreate: dropTopology,
    prepareForUpdate: dropTopology,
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
        port.at('protocol').oneOf(PROTOCOLS);
        validateProtocolName(port.at('appProtocol'));
      }
    },
    validateUpdate: (object, old) => object.at('addressType').unchanged(old.addressType),
    warnings: ({ addressType, endpoints = [] }, old) => [
      ...(old === null && addressType === 'FQDN' ? ['spec.addressType: FQDN endpoints are deprecated'] : []),
      ...endpoints.flatMap(({ addresses = [] }, i) =>
        addresses.flatMap((ip, j) => ipWarnings(`endpoints[${i}].addresses[${j}]`, ip)),
      ),
    ],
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
