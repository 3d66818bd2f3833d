import type { PriorityClass } from '../../../api/api-types.js';
import { AGE, flag, integer, NAME, nameOf, text, UNSET } from '../columns.js';
import { defineKind } from '../define.js';

const SYSTEM_PREFIX = 'system-';
const SYSTEM_CLASSES: Readonly<Record<string, number>> = {
  'system-node-critical': 2000001000,
  'system-cluster-critical': 2000000000,
};
const USER_MAX = 1000000000;

export const priorityClassKind = defineKind<PriorityClass>({
  group: 'scheduling.k8s.io',
  kind: 'PriorityClass',
  shortNames: ['pc'],
  namespaced: false,
  prepareForCreate(object) {
    // Kubernetes never increments it for this kind.
    object.metadata.generation = 1;
  },
  validate(object) {
    const { value, globalDefault } = object.value;
    const name = nameOf(object.value);
    if (!name.startsWith(SYSTEM_PREFIX)) {
      const why = `maximum allowed value of a user defined priority is ${USER_MAX}`;
      if (value > USER_MAX) object.at('value').forbidden(why);
    } else if (SYSTEM_CLASSES[name] !== value || globalDefault) {
      const why = `priority class names with '${SYSTEM_PREFIX}' prefix are reserved for system use only. error: ${name} is not a known system priority class`;
      object.at('metadata').at('name').forbidden(why);
    }
  },
  validateCreate: (object) => object.at('preemptionPolicy').mandatoryOneOf(['PreemptLowerPriority', 'Never']),
  validateUpdate(object, old) {
    if (object.value.value !== old.value) object.at('value').forbidden('may not be changed in an update.');
    object.at('preemptionPolicy').unchanged(old.preemptionPolicy);
  },
  whyUndeletable: (name) =>
    Object.hasOwn(SYSTEM_CLASSES, name) ? 'this is a system priority class and cannot be deleted' : undefined,
  columns: [
    NAME,
    integer('Value', 'Higher is more important.', ({ value }) => value),
    flag('Global-Default', 'For pods that name no class.', ({ globalDefault }) => globalDefault === true),
    AGE,
    text(
      'PreemptionPolicy',
      'Whether others have to go for them.',
      ({ preemptionPolicy }) => preemptionPolicy ?? UNSET,
    ),
  ],
});
