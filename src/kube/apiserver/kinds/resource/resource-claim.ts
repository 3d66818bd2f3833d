/** ResourceClaim and ResourceClaimTemplate. */
import type {
  ResourceV1ResourceClaim as Claim,
  ResourceClaimSpec,
  ResourceClaimTemplate,
} from '../../../api/api-types.js';
import { forbiddenField, invalidObject } from '../../../api/field-error.js';
import { validateAnnotations, validateLabels } from '../../../api/names.js';
import type { KubeObject, ObjectMeta } from '../../../api/object.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import type { ObjectReader } from '../kind.js';
import { prepareClaim, setClaimDefaults, validateClaimSpec } from './claim-spec.js';
import { prepareClaimStatus, resultsOf, validateClaimStatus } from './claim-status.js';
import { GROUP } from './device-rules.js';

const ADMIN_LABEL = 'resource.kubernetes.io/admin-access';

/** @throws ApiError 422 if an item of the list at `path` has admin access, which the namespace does not allow */
async function checkAdminAccess(
  { kind = '', metadata: { name = '', namespace = '' } }: KubeObject,
  path: string,
  items: readonly ({ readonly adminAccess?: boolean } | undefined)[],
  objects: ObjectReader,
): Promise<undefined> {
  const index = items.findIndex((item) => item?.adminAccess);
  if (index < 0 || (await objects.get('', 'namespaces', '', namespace))?.metadata.labels?.[ADMIN_LABEL] === 'true')
    return;
  const why = `admin access to devices requires the \`${ADMIN_LABEL}: true\` label on the containing namespace`;
  throw invalidObject(GROUP, kind, name, [forbiddenField(`${path}[${index}].adminAccess`, why)]);
}

function checkRequests(object: KubeObject, { devices }: ResourceClaimSpec, objects: ObjectReader): Promise<undefined> {
  const wishes = (devices.requests ?? []).map(({ exactly }) => exactly);
  return checkAdminAccess(object, 'spec.devices.requests', wishes, objects);
}

function stateOf({ metadata, status: { allocation, reservedFor } }: Claim): string {
  const states = [metadata.deletionTimestamp && 'deleted', allocation && 'allocated'];
  return [...states, allocation && reservedFor?.length && 'reserved'].filter(Boolean).join(',') || 'pending';
}

export const resourceClaimKind = defineKind<Claim>({
  group: GROUP,
  kind: 'ResourceClaim',
  deleteReturnsObject: true,
  setDefaults: ({ spec }) => setClaimDefaults(spec),
  prepareForCreate: ({ spec }) => prepareClaim(spec),
  prepareForUpdate: ({ spec }) => prepareClaim(spec),
  prepareForStatusUpdate: prepareClaimStatus,
  validate: (claim) => validateClaimSpec(claim.at('spec')),
  validateUpdate: (claim, old) => claim.at('spec').unchanged(old.spec),
  validateStatusUpdate: validateClaimStatus,
  hooks: {
    beforeCreate: (claim, objects) => checkRequests(claim, claim.spec, objects),
    async beforeUpdate(claim, old, objects) {
      if (resultsOf(old).some(({ adminAccess }) => adminAccess)) return;
      return checkAdminAccess(claim, 'status.allocation.devices.results', resultsOf(claim), objects);
    },
  },
  columns: [NAME, text('State', 'Whether it has devices, and whether pods use them.', stateOf), AGE],
});

/** Validates the metadata that claims get from their template. */
function validateTemplateMetadata(metadata: Field<ObjectMeta>): void {
  metadata.at('annotations').run(validateAnnotations);
  metadata.at('labels').run(validateLabels);
  for (const [name, value] of Object.entries(metadata.value)) {
    if (value === null || name === 'labels' || name === 'annotations') continue;
    metadata.below(name === 'uid' ? 'uID' : name, value).forbidden('cannot be set');
  }
}

export const resourceClaimTemplateKind = defineKind<ResourceClaimTemplate>({
  group: GROUP,
  kind: 'ResourceClaimTemplate',
  deleteReturnsObject: true,
  setDefaults: ({ spec }) => setClaimDefaults(spec.spec),
  prepareForCreate: ({ spec }) => prepareClaim(spec.spec),
  prepareForUpdate: ({ spec }) => prepareClaim(spec.spec),
  validate(template) {
    validateTemplateMetadata(template.at('spec').at('metadata'));
    validateClaimSpec(template.at('spec').at('spec'));
  },
  validateUpdate: (template, old) => template.at('spec').unchanged(old.spec),
  hooks: { beforeCreate: (template, objects) => checkRequests(template, template.spec.spec, objects) },
  columns: [NAME, AGE],
});
