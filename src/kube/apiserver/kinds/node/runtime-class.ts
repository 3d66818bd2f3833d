import type { RuntimeClass } from '../../../api/api-types.js';
import { checkDnsLabel, validateLabels } from '../../../api/names.js';
import { AGE, NAME, text } from '../columns.js';
import { labelWarnings } from '../core/pod/pod-warnings.js';
import { validateAmount } from '../core/pod/resource-validation.js';
import { validateTolerations } from '../core/pod/scheduling-validation.js';
import { defineKind } from '../define.js';
import { checkContainerResourceName } from '../resource-names.js';

export const runtimeClassKind = defineKind<RuntimeClass>({
  group: 'node.k8s.io',
  kind: 'RuntimeClass',
  namespaced: false,
  allowCreateOnUpdate: true,
  allowUnconditionalUpdate: false,
  validate(object) {
    object.at('handler').mandatory(checkDnsLabel);
    object.at('scheduling').at('nodeSelector').run(validateLabels);
    const tolerations = object.at('scheduling').at('tolerations');
    validateTolerations(tolerations);
    const seen = new Set();
    for (const each of tolerations.items()) {
      const { key = '', operator = '', value = '', effect = '' } = each.value;
      each.once(seen, [key, operator, value, effect].join(' '));
    }
    // Kubernetes reports the overhead under another name.
    for (const [name, amount] of object.at('overhead').at('podFixed').as('overhead.limits').entries()) {
      amount.with(name).matches(checkContainerResourceName);
      validateAmount(name, amount);
    }
  },
  validateUpdate: (object, old) => object.at('handler').unchanged(old.handler),
  warnings: ({ scheduling }) =>
    Object.keys(scheduling?.nodeSelector ?? {}).flatMap((key) => labelWarnings('scheduling.nodeSelector', key)),
  columns: [NAME, text('Handler', 'What the container runtime calls it.', ({ handler }) => handler), AGE],
});
