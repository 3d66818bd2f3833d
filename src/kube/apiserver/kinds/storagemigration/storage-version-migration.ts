import type { StorageVersionMigration as Migration } from '../../../api/api-types.js';
import { hasCondition } from '../../../api/conditions.js';
import { checkDnsSubdomain, checkName } from '../../../api/names.js';
import { NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import { validateConditions } from '../field-rules.js';

const STATES = ['Running', 'Failed', 'Succeeded'];

function stateOf({ status: { conditions = [] } }: Migration): string {
  return conditions.findLast(({ type, status }) => status === 'True' && STATES.includes(type))?.type ?? 'Unknown';
}

export const storageVersionMigrationKind = defineKind<Migration>({
  group: 'storagemigration.k8s.io',
  kind: 'StorageVersionMigration',
  namespaced: false,
  allowUnconditionalUpdate: false,
  validate(migration) {
    const resource = migration.at('spec').at('resource');
    resource.at('resource').mandatory((name) => checkName('dns-1035-label', name), 'resource is required to be set');
    resource.at('group').optional(checkDnsSubdomain);
  },
  validateUpdate: (migration, old) => migration.at('spec').unchanged(old.spec),
  validateStatusUpdate(migration, old) {
    const [version, conditions] = [
      migration.at('status').at('resourceVersion'),
      migration.at('status').at('conditions'),
    ];
    version.optional((text) => (/^[1-9]\d*$/.test(text) ? [] : [`resource version is not well formed: ${text}`]));
    if (old.status.resourceVersion) version.unchanged(old.status.resourceVersion);
    validateConditions(conditions);
    const ends = ['Succeeded', 'Failed'];
    if (ends.every((type) => hasCondition(migration.value, type))) {
      conditions.invalid('Both success and failed conditions cannot be true at the same time');
    }
    for (const type of ends) {
      if (!hasCondition(old, type) || hasCondition(migration.value, type)) continue;
      conditions.invalid(`${type} condition cannot be set to false once it is true`);
    }
  },
  columns: [
    NAME,
    text('Resource', 'Resource whose objects are written again.', ({ spec: { resource } }) =>
      [resource.resource, resource.group].filter(Boolean).join('.'),
    ),
    text('Status', 'How far the migration is.', stateOf),
  ],
});
