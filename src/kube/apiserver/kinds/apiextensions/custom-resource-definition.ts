import type { CustomResourceDefinition } from '../../../api/api-types.js';
import { CREATED_AT, NAME } from '../columns.js';
import { defineKind } from '../define.js';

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
  columns: [NAME, CREATED_AT],
});
