/** Validates the scheduling constraints of a pod: tolerations, affinity, topology spread, node selectors. */
import type {
  Affinity,
  LabelSelector,
  NodeSelector,
  NodeSelectorRequirement,
  NodeSelectorTerm,
  PodAffinity,
  PodAffinityTerm,
  Toleration,
  TopologySpreadConstraint,
} from '../../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain, checkLabelValue, checkQualifiedName } from '../../../../api/names.js';
import { validateLabelSelector, validateRequirement } from '../../../../api/selectors/label-selector.js';
import type { Field } from '../../field.js';

export const TAINT_EFFECTS = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];
const HARD = 'requiredDuringSchedulingIgnoredDuringExecution';
const SOFT = 'preferredDuringSchedulingIgnoredDuringExecution';

export function validateTolerations(tolerations: Field<Toleration[] | undefined>): void {
  for (const toleration of tolerations.items()) validateToleration(toleration);
}

function validateToleration(toleration: Field<Toleration>): void {
  const { key, value = '', effect = '', tolerationSeconds } = toleration.value;
  const operator = toleration.value.operator || 'Equal';
  const field = toleration.at('operator');
  if (key) toleration.at('key').matches(checkQualifiedName);
  else if (operator !== 'Exists') {
    const why = 'operator must be Exists when `key` is empty, which means "match all values and all keys"';
    field.invalid(why, toleration.value.operator ?? '');
  }
  if (tolerationSeconds !== undefined && effect !== 'NoExecute') {
    toleration.at('effect').invalid("effect must be 'NoExecute' when `tolerationSeconds` is set", effect);
  }
  if (operator === 'Equal') field.with(value).matches(checkLabelValue);
  else if (operator !== 'Exists') field.notSupported(['Equal', 'Exists']);
  else if (value) field.invalid("value must be empty when `operator` is 'Exists'", value);
  toleration.at('effect').oneOf(TAINT_EFFECTS);
}

export function validateAffinity(affinity: Field<Affinity | undefined>): void {
  const node = affinity.at('nodeAffinity');
  if (node.value?.[HARD]) validateNodeSelector(node.at(HARD).with(node.value[HARD]));
  for (const term of node.at(SOFT).items()) {
    validateWeight(term.at('weight'));
    validateNodeSelectorTerm(term.at('preference'));
  }
  validatePodAffinity(affinity.at('podAffinity'));
  validatePodAffinity(affinity.at('podAntiAffinity'));
}

function validateWeight(weight: Field<number>): void {
  if (!(weight.value >= 1 && weight.value <= 100)) weight.invalid('must be in the range 1-100');
}

/** Terms are alternatives. Also used for PersistentVolumes. */
export function validateNodeSelector(selector: Field<NodeSelector>): void {
  const terms = selector.at('nodeSelectorTerms');
  terms.notEmpty('must have at least one node selector term');
  for (const term of terms.items()) validateNodeSelectorTerm(term);
}

function validateNodeSelectorTerm(term: Field<NodeSelectorTerm>): void {
  for (const requirement of term.at('matchExpressions').items()) {
    requirement.run((value, path) => validateRequirement(value, path, true));
  }
  for (const requirement of term.at('matchFields').items()) validateFieldRequirement(requirement);
}

function validateFieldRequirement(requirement: Field<NodeSelectorRequirement>): void {
  const { key, operator, values = [] } = requirement.value;
  if (operator !== 'In' && operator !== 'NotIn') {
    requirement.at('operator').invalid('not a valid selector operator');
  } else if (values.length !== 1) {
    const why = "must be only one value when `operator` is 'In' or 'NotIn' for node field selector";
    requirement.at('values').required(why);
  }
  if (key !== 'metadata.name') requirement.at('key').invalid('not a valid field selector key');
  else for (const value of requirement.at('values').items()) value.matches(checkDnsSubdomain);
}

function validatePodAffinity(affinity: Field<PodAffinity | undefined>): void {
  for (const term of affinity.at(HARD).items()) validatePodTerm(term);
  for (const term of affinity.at(SOFT).items()) {
    validateWeight(term.at('weight'));
    validatePodTerm(term.at('podAffinityTerm'));
  }
}

function validatePodTerm(term: Field<PodAffinityTerm>): void {
  term.at('labelSelector').run(validateLabelSelector);
  term.at('namespaceSelector').run(validateLabelSelector);
  // Kubernetes reports names without their index.
  for (const name of term.value.namespaces ?? []) {
    for (const why of checkDnsLabel(name)) term.as(`${term.path}.namespace`).invalid(why, name);
  }
  term.at('topologyKey').mandatory(undefined, 'can not be empty');
  term.at('topologyKey').matches(checkQualifiedName);
  validateLabelKeys(term.at('matchLabelKeys'), term.value.labelSelector);
  validateLabelKeys(term.at('mismatchLabelKeys'), term.value.labelSelector);
}

/** Validates matchLabelKeys and the like, which add the pod's own label values to a selector. */
function validateLabelKeys(keys: Field<string[] | undefined>, selector: LabelSelector | undefined): void {
  if (!keys.value?.length) return;
  if (!selector) keys.forbidden('must not be specified when labelSelector is not set');
  else for (const key of keys.items()) key.matches(checkQualifiedName);
}

export function validateTopologySpread(constraints: Field<TopologySpreadConstraint[] | undefined>): void {
  const pairs = (constraints.value ?? []).map((c) => `{${c.topologyKey}, ${c.whenUnsatisfiable}}`);
  constraints.items().forEach((constraint, i) => {
    const { maxSkew, whenUnsatisfiable: action, minDomains, labelSelector } = constraint.value;
    if (maxSkew <= 0) constraint.at('maxSkew').invalid('must be greater than zero');
    constraint.at('topologyKey').mandatory(undefined, 'can not be empty');
    constraint.at('whenUnsatisfiable').oneOf(['DoNotSchedule', 'ScheduleAnyway']);
    if (minDomains !== undefined) {
      const field = constraint.at('minDomains');
      if (minDomains <= 0) field.invalid('must be greater than zero');
      if (action !== 'DoNotSchedule') {
        field.invalid(`can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${action}`);
      }
    }
    if (pairs.includes(pairs[i]!, i + 1)) {
      constraint.as(`${constraint.path}.{topologyKey, whenUnsatisfiable}`).duplicate(pairs[i]);
    }
    constraint.at('nodeAffinityPolicy').oneOf(['Honor', 'Ignore']);
    constraint.at('nodeTaintsPolicy').oneOf(['Honor', 'Ignore']);
    validateLabelKeys(constraint.at('matchLabelKeys'), labelSelector);
    constraint.at('labelSelector').run(validateLabelSelector);
  });
}
