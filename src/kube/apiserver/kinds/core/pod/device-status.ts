/** Validates what the status of a pod says of its devices: their claims, and their health. */

import { getOwn } from '../../../../../base/util/objects/own.js';
import type { Container, PodSpec, PodStatus, ResourceStatus } from '../../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain } from '../../../../api/names.js';
import type { Field } from '../../field.js';

const MESSAGE_BYTES_MAX = 1024;

export function validateDeviceStatus(status: Field<PodStatus>, spec: PodSpec): void {
  const containers = new Map(
    [...(spec.initContainers ?? []), ...(spec.containers ?? [])].map((each) => [each.name, each]),
  );
  validateClaims(status, spec);
  validateExtendedClaim(status, containers);
  for (const list of ['containerStatuses', 'initContainerStatuses'] as const) {
    for (const container of status.at(list).items()) {
      for (const resource of container.at('allocatedResourcesStatus').items()) {
        validateResourceName(resource.at('name'), containers.get(container.value.name), status.value);
        validateHealth(resource);
      }
    }
  }
  for (const container of status.at('ephemeralContainerStatuses').items()) {
    const resources = container.at('allocatedResourcesStatus');
    if (resources.value?.length) resources.forbidden('must not be specified in container status');
  }
}

function validateClaims(status: Field<PodStatus>, spec: PodSpec): void {
  const claims = new Set(spec.resourceClaims?.map(({ name }) => name));
  const seen = new Set();
  for (const claim of status.at('resourceClaimStatuses').items()) {
    const name = claim.at('name');
    if (!claims.has(name.value)) name.invalid('must match the name of an entry in `spec.resourceClaims`');
    name.once(seen);
    if (claim.value.resourceClaimName !== undefined) claim.at('resourceClaimName').matches(checkDnsSubdomain);
  }
}

/** The scheduler makes one claim for all extended resources of a pod that a DeviceClass stands for. */
function validateExtendedClaim(status: Field<PodStatus>, containers: ReadonlyMap<string, Container>): void {
  const claim = status.at('extendedResourceClaimStatus');
  if (!claim.value) return;
  claim.at('resourceClaimName').mandatory(checkDnsSubdomain);
  claim.at('requestMappings').notEmpty('at least one request mapping is required');
  const seen = new Set();
  for (const mapping of claim.at('requestMappings').items()) {
    const { containerName, resourceName, requestName } = mapping.value;
    const container = containers.get(containerName);
    if (!container) mapping.at('containerName').invalid('must match the name of a container');
    else if (getOwn(container.resources.requests, resourceName) === undefined) {
      mapping.at('resourceName').invalid('must match an extended resource that the container requests');
    }
    claim.below('requestName', requestName).matches(checkDnsLabel);
    const key = JSON.stringify([containerName, resourceName, requestName]);
    if (seen.has(key))
      for (const name of ['containerName', 'resourceName', 'requestName'] as const) mapping.at(name).duplicate();
    seen.add(key);
  }
}

function validateResourceName(name: Field<string>, container: Container | undefined, status: PodStatus): void {
  if (!container) return;
  const { requests, claims = [] } = container.resources;
  if (!name.value.startsWith('claim:')) {
    if (getOwn(requests, name.value) === undefined) name.invalid("must match one of the container's resource requests");
    return;
  }
  const extended = status.extendedResourceClaimStatus;
  const mappings = (extended?.requestMappings ?? []).filter(({ containerName }) => containerName === container.name);
  const known = [
    ...claims.map((claim) => (claim.request ? `${claim.name}/${claim.request}` : claim.name)),
    ...mappings.map(({ requestName }) => `${extended?.resourceClaimName}/${requestName}`),
  ];
  if (known.includes(name.value.slice('claim:'.length))) return;
  name.invalid(
    "must match one of the container's resource claims, as 'claim:<claimName>/<requestName>' or 'claim:<claimName>'",
  );
}

function validateHealth(resource: Field<ResourceStatus>): void {
  const seen = new Set();
  for (const device of resource.at('resources').items()) {
    const { health = '', message } = device.value;
    device.at('health').with(health).oneOf(['Healthy', 'Unhealthy', 'Unknown']);
    if (message === '') device.at('message').required('must be non-empty if specified');
    if (Buffer.byteLength(message ?? '') > MESSAGE_BYTES_MAX) device.at('message').tooLong(MESSAGE_BYTES_MAX);
    device.at('resourceID').once(seen);
  }
}
