import type { CustomResourceDefinition } from '../../../api/api-types.js';
import { hasCondition } from '../../../api/conditions.js';
import { CREATED_AT, flag, NAME, text, wide } from '../columns.js';
import { defineKind } from '../define.js';

function versionsText({ spec }: CustomResourceDefinition): string {
  const served = (spec.versions ?? []).filter((version) => version.served);
  return served
    .map(({ name, storage }) => (storage ? `${name}(storage)` : name))
    .sort()
    .join(',');
}

/** Accepts the requested names. kube/crd checks whether they are free, and maintains the status. */
export const customResourceDefinitionKind = defineKind<CustomResourceDefinition>({
  group: 'apiextensions.k8s.io',
  kind: 'CustomResourceDefinition',
  shortNames: ['crd', 'crds'],
  categories: ['api-extensions'],
  namespaced: false,
  storageDir: 'apiextensions.k8s.io/customresourcedefinitions',
  hasGeneration: true,
  allowUnconditionalUpdate: false,
  setDefaults({ spec }) {
    const { names } = spec;
    if (names.kind) {
      names.singular ||= names.kind.toLowerCase();
      names.listKind ||= `${names.kind}List`;
    }
    spec.conversion ??= { strategy: 'None' };
  },
  prepareForCreate({ spec, status }) {
    // Null until the first condition is set, as a cluster has it.
    Object.assign(status, { conditions: null });
    status.storedVersions = (spec.versions ?? [])
      .filter(({ storage }) => storage)
      .map(({ name }) => name)
      .slice(0, 1);
  },
  prepareForUpdate({ spec, status }, old) {
    const stored = (spec.versions ?? []).find(({ storage }) => storage)?.name;
    const { storedVersions = [] } = old.status;
    if (stored !== undefined && !storedVersions.includes(stored)) status.storedVersions = [...storedVersions, stored];
  },
  columns: [
    NAME,
    text('Scope', 'Cluster or Namespaced.', ({ spec }) => spec.scope),
    text('Versions', 'Versions that are served.', versionsText),
    CREATED_AT,
    wide(text('Group', 'API group.', ({ spec }) => spec.group)),
    wide(text('Kind', 'Kind of its objects.', ({ spec }) => spec.names.kind)),
    wide(text('ShortNames', 'Short names for kubectl.', ({ spec }) => (spec.names.shortNames ?? []).join(','))),
    wide(flag('Established', 'Whether it is served.', (definition) => hasCondition(definition, 'Established'))),
  ],
});
