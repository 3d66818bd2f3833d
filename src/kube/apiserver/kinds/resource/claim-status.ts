/** Status of a claim: the devices that a scheduler allocated, the pods that use them, and the reports of drivers. */
import type {
  AllocatedDeviceStatus,
  AllocationResult,
  ResourceV1ResourceClaim as Claim,
  DeviceAllocationConfiguration,
  DeviceRequestAllocationResult,
  NetworkDeviceData,
  ResourceClaimConsumerReference,
} from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { validateNodeSelector } from '../core/pod/scheduling-validation.js';
import type { Field } from '../field.js';
import { each, ifSet, mandatoryOneOf, matches, REQUIRED, struct, validateConditions } from '../field-rules.js';
import { checkInterfaceAddress } from '../ip.js';
import { requestReference, TOLERATION } from './claim-spec.js';
import {
  bytesAtMost,
  drop,
  ITEMS_MAX,
  LABEL,
  list,
  OPAQUE,
  set,
  validateBinding,
  validateDriver,
  validateOpaque,
  validatePool,
} from './device-rules.js';

const CONSUMERS_MAX = 256;
const CONDITIONS_MAX = 8;
const ADDRESSES_MAX = 16;

function validateShare(id: Field<string | undefined>): void {
  if (id.value === undefined || /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(id.value)) return;
  id.invalid('must be a UUID like `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx`, with lowercase hexadecimal characters');
}

const DEVICE_ID = { driver: validateDriver, pool: validatePool, device: LABEL, shareID: validateShare };
const idOf = ({ driver, pool, device, shareID }: AllocatedDeviceStatus | DeviceRequestAllocationResult): string =>
  `${driver}/${pool}/${device}${shareID ? `/${shareID}` : ''}`;
export const resultsOf = ({ status }: Claim) => status.allocation?.devices.results ?? [];

export function prepareClaimStatus(claim: Claim, old: Claim): void {
  const { status } = claim;
  drop(resultsOf(claim), 'skipNodeOperations');
  // Reports on a device end with its allocation.
  const freed = new Set(resultsOf(old).map(idOf));
  for (const result of resultsOf(claim)) freed.delete(idOf(result));
  status.devices = status.devices?.filter((device) => !freed.has(idOf(device))) ?? [];
  if (status.devices.length === 0) delete status.devices;
}

const CONSUMERS = set<ResourceClaimConsumerReference>(
  CONSUMERS_MAX,
  struct({ resource: REQUIRED, name: REQUIRED, uid: REQUIRED }),
  ({ uid }) => uid,
);

const REPORT = struct<AllocatedDeviceStatus>({
  ...DEVICE_ID,
  conditions: (conditions) => {
    conditions.atMost(CONDITIONS_MAX);
    validateConditions(conditions);
  },
  data: ifSet(validateOpaque),
  networkData: struct<NetworkDeviceData>({
    interfaceName: bytesAtMost(256),
    hardwareAddress: bytesAtMost(128),
    ips: set<string>(ADDRESSES_MAX, matches(checkInterfaceAddress)),
  }),
});

function allocationRule({ spec }: Claim) {
  const request = requestReference(spec.devices);
  const config = struct<DeviceAllocationConfiguration>({
    source: mandatoryOneOf('FromClaim', 'FromClass'),
    requests: set(ITEMS_MAX, request),
    opaque: OPAQUE,
  });
  return struct<AllocationResult>({
    devices: struct<AllocationResult['devices']>({
      results: list<DeviceRequestAllocationResult>(
        ITEMS_MAX,
        struct({ request, ...DEVICE_ID, tolerations: each(TOLERATION) }, validateBinding),
      ),
      config: list<DeviceAllocationConfiguration>(2 * ITEMS_MAX, config),
    }),
    nodeSelector: ifSet(validateNodeSelector),
  });
}

export function validateClaimStatus(claim: Field<Claim>, { status: old }: Claim): void {
  const status = claim.at('status');
  const { allocation, reservedFor = [] } = status.value;
  CONSUMERS(status.at('reservedFor'));
  const allocated = new Set(resultsOf(claim.value).map(idOf));
  const seen = new Set();
  each<AllocatedDeviceStatus>((report) => {
    const id = idOf(report.value);
    REPORT(report);
    if (!allocated.has(id)) report.invalid('must be an allocated device in the claim', id);
    report.once(seen, id);
  })(status.at('devices'));

  const consumers = status.at('reservedFor');
  const isNew = (consumer: unknown): boolean => !old.reservedFor?.some((other) => equalJson(consumer, other));
  if (reservedFor.length > 0 && !allocation) consumers.forbidden('may not be specified when `allocated` is not set');
  else if (claim.value.metadata.deletionTimestamp && reservedFor.slice(0, CONSUMERS_MAX).some(isNew)) {
    consumers.forbidden('new entries may not be added while `deallocationRequested` or `deletionTimestamp` are set');
  }
  if (allocation && old.allocation)
    status.at('allocation').unchanged(old.allocation, 'field cannot be modified once set');
  else allocationRule(claim.value)(status.at('allocation'));
}
