import type { Namespace } from '../../../api/api-types.js';
import { checkFinalizer } from '../../../api/metadata-validation.js';
import { checkQualifiedName } from '../../../api/names.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';

const NAME_LABEL = 'kubernetes.io/metadata.name';
const FINALIZER = 'kubernetes';

const checkSpecFinalizer = (name: string) => [...checkQualifiedName(name), ...checkFinalizer(name)];

/** The namespace controller clears spec.finalizers through /finalize once the namespace is empty. */
export const namespaceKind = defineKind<Namespace>({
  kind: 'Namespace',
  shortNames: ['ns'],
  namespaced: false,
  verbs: ['create', 'delete', 'get', 'list', 'patch', 'update', 'watch'],
  subresources: [{ name: 'finalize', verbs: ['update'] }],
  nameRule: 'dns-label',
  setDefaults({ metadata }) {
    if (metadata.name !== undefined) (metadata.labels ??= {})[NAME_LABEL] = metadata.name;
  },
  prepareForCreate({ spec }) {
    const { finalizers = [] } = spec;
    if (!finalizers.includes(FINALIZER)) spec.finalizers = [...finalizers, FINALIZER];
  },
  prepareForUpdate(object, old) {
    object.spec = { ...old.spec };
  },
  validateCreate(object) {
    const finalizers = object.at('spec').at('finalizers');
    // Kubernetes gives the index only at /finalize.
    for (const name of finalizers.value ?? []) finalizers.with(name).matches(checkSpecFinalizer);
  },
  validatePartUpdate(object, old) {
    for (const name of object.at('spec').at('finalizers').items()) {
      if (!old.spec.finalizers?.includes(name.value)) name.matches(checkSpecFinalizer);
    }
  },
  validateStatusUpdate(object) {
    const {
      metadata,
      status: { phase },
    } = object.value;
    const [wanted, when] =
      metadata.deletionTimestamp === undefined ? ['Active', 'empty'] : ['Terminating', 'not empty'];
    if (phase === wanted) return;
    object.as('status.Phase').invalid(`may only be '${wanted}' if \`deletionTimestamp\` is ${when}`, phase ?? null);
  },
  fieldSelectors: { 'status.phase': ({ status }) => status.phase ?? '' },
  columns: [
    NAME,
    text('Status', 'Active, or Terminating while its content is removed.', ({ status }) => status.phase ?? ''),
    AGE,
  ],
});
