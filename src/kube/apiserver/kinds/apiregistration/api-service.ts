import type { APIService } from '../../../api/api-types.js';
import { conditionOf } from '../../../api/conditions.js';
import { checkDns1035Label, checkDnsSubdomain } from '../../../api/names.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { validatePort } from '../field-rules.js';

/** Maximum values. */
const PRIORITIES = [
  ['groupPriorityMinimum', 20000],
  ['versionPriority', 1000],
] as const;

function availableText(service: APIService): string {
  const condition = conditionOf(service, 'Available');
  if (condition === undefined) return 'Unknown';
  return condition.status === 'True' ? 'True' : `${condition.status} (${condition.reason})`;
}

function validate(object: Field<APIService>): void {
  const spec = object.at('spec');
  const { group = '', version = '', service, insecureSkipTLSVerify, caBundle } = spec.value;
  const name = `${version}.${group}`;
  for (const given of [object.at('metadata').at('name'), object.at('metadata').at('generateName')]) {
    if (given.value && given.value !== name) given.invalid(`must be \`spec.version+"."+spec.group\`: "${name}"`);
  }
  if (group === '' && version !== 'v1') {
    spec.at('group').required('only v1 may have an empty group and it better be legacy kube');
  }
  spec.at('group').optional(checkDnsSubdomain);
  spec.at('version').matches(checkDns1035Label);
  for (const [property, most] of PRIORITIES) {
    const priority = spec.at(property);
    if (priority.value <= 0 || priority.value > most) priority.invalid(`must be positive and less than ${most}`);
  }
  const skip = spec.at('insecureSkipTLSVerify');
  if (!service) {
    if (caBundle) {
      spec.at('caBundle').invalid('local APIServices may not have a caBundle', `${caBundle.length} bytes`);
    }
    if (insecureSkipTLSVerify) skip.invalid('local APIServices may not have insecureSkipTLSVerify');
    return;
  }
  const field = spec.at('service');
  field.at('namespace').mandatory();
  field.at('name').mandatory();
  validatePort(field.at('port'), 'port is not valid: ');
  if (insecureSkipTLSVerify && caBundle) skip.invalid('may not be true if caBundle is present');
}

export const apiServiceKind = defineKind<APIService>({
  group: 'apiregistration.k8s.io',
  kind: 'APIService',
  categories: ['api-extensions'],
  namespaced: false,
  storageDir: 'apiregistration.k8s.io/apiservices',
  // `v1.` is the APIService of the core group.
  nameRule: 'path-segment',
  allowUnconditionalUpdate: false,
  validate,
  validateStatusUpdate(object) {
    for (const condition of object.at('status').at('conditions').items())
      condition.at('status').oneOf(['True', 'False', 'Unknown']);
  },
  columns: [
    NAME,
    text('Service', 'Who serves it.', ({ spec: { service } }) => {
      return service ? `${service.namespace}/${service.name}` : 'Local';
    }),
    text('Available', 'Whether it is there.', availableText),
    AGE,
  ],
});
