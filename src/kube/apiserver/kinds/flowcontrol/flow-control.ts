/** Objects of API priority and fairness. They are kept for clients that manage them; their status says that they have no effect. */
import type {
  FlowSchema,
  FlowSchemaCondition,
  FlowSchemaSpec,
  PriorityLevelConfiguration,
} from '../../../api/api-types.js';
import { checkDnsSubdomain } from '../../../api/names.js';
import type { KubeObject } from '../../../api/object.js';
import { AGE, NAME, nameOf, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';

const EXEMPT = 'exempt';
const PRECEDENCE_MAX = 10000;
const QUEUES_MAX = 10_000_000;

const common = { group: 'flowcontrol.apiserver.k8s.io', namespaced: false, hasGeneration: true } as const;

/** Tells in the status of a new object that requests are not limited by it. */
function markNotEnforced(object: KubeObject & { status: { conditions?: FlowSchemaCondition[] } }): void {
  const lastTransitionTime = object.metadata.creationTimestamp as string;
  const message = 'all requests share the limits --max-requests-inflight and --max-mutating-requests-inflight';
  object.status.conditions = [
    { type: 'Enforced', status: 'False', lastTransitionTime, reason: 'NotSupported', message },
  ];
}

function validateRules(rules: Field<FlowSchemaSpec['rules']>): void {
  for (const rule of rules.items()) {
    const { resourceRules = [], nonResourceRules = [] } = rule.value;
    if (resourceRules.length + nonResourceRules.length === 0) {
      rule.required('at least one of resourceRules and nonResourceRules has to be non-empty');
    }
    rule.at('subjects').notEmpty('subjects must contain at least one value');
    for (const subject of rule.at('subjects').items()) {
      const { kind } = subject.value;
      subject.at('kind').oneOf(['Group', 'ServiceAccount', 'User']);
      for (const field of ['group', 'serviceAccount', 'user'] as const) {
        const isMeant = field === kind.charAt(0).toLowerCase() + kind.slice(1);
        if (!isMeant && subject.value[field] !== undefined) {
          subject.at(field).forbidden(`${field} is forbidden when subject kind is '${kind}'`);
        }
        if (isMeant) subject.at(field).at('name').mandatory();
      }
    }
    for (const each of rule.at('resourceRules').items()) {
      for (const field of ['verbs', 'apiGroups', 'resources'] as const) each.at(field).notEmpty();
      if (!each.value.clusterScope) each.at('namespaces').notEmpty();
    }
    for (const each of rule.at('nonResourceRules').items()) {
      for (const field of ['verbs', 'nonResourceURLs'] as const) each.at(field).notEmpty();
    }
  }
}

export const flowSchemaKind = defineKind<FlowSchema>({
  ...common,
  kind: 'FlowSchema',
  setDefaults({ spec }) {
    spec.matchingPrecedence ||= 1000;
  },
  prepareForCreate: markNotEnforced,
  validate(object) {
    const spec = object.at('spec');
    const { matchingPrecedence, distinguisherMethod } = spec.value;
    spec.at('matchingPrecedence').inRange(1, PRECEDENCE_MAX);
    if (matchingPrecedence === 1 && nameOf(object.value) !== EXEMPT) {
      spec.at('matchingPrecedence').invalid("only the schema named 'exempt' may have matchingPrecedence 1");
    }
    if (distinguisherMethod !== undefined) {
      spec.at('distinguisherMethod').at('type').oneOf(['ByNamespace', 'ByUser']);
    }
    const level = spec.at('priorityLevelConfiguration').at('name');
    level.mandatory(checkDnsSubdomain, 'must reference a priority level');
    validateRules(spec.at('rules'));
  },
  columns: [
    NAME,
    text('PriorityLevel', 'Level of its requests.', ({ spec }) => spec.priorityLevelConfiguration.name),
    text('MatchingPrecedence', 'The lowest that matches counts.', ({ spec }) => `${spec.matchingPrecedence}`),
    text('DistinguisherMethod', 'How flows differ.', ({ spec }) => spec.distinguisherMethod?.type ?? '<none>'),
    AGE,
    text('MissingPL', 'Whether its level is missing.', () => '?'),
  ],
});

export const priorityLevelKind = defineKind<PriorityLevelConfiguration>({
  ...common,
  kind: 'PriorityLevelConfiguration',
  setDefaults({ spec: { limited, exempt } }) {
    for (const shares of [limited, exempt]) if (shares !== undefined) shares.lendablePercent ??= 0;
    if (exempt !== undefined) exempt.nominalConcurrencyShares ??= 0;
    if (limited === undefined) return;
    limited.nominalConcurrencyShares ??= 30;
    const { queuing } = limited.limitResponse;
    if (queuing === undefined) return;
    queuing.handSize ||= 8;
    queuing.queues ||= 64;
    queuing.queueLengthLimit ||= 50;
  },
  prepareForCreate: markNotEnforced,
  validate(object) {
    const spec = object.at('spec');
    const { type, limited, exempt } = spec.value;
    spec.at('type').oneOf(['Exempt', 'Limited']);
    if ((type === 'Exempt') !== (nameOf(object.value) === EXEMPT)) {
      spec.at('type').invalid("type must be 'Exempt' if and only if name is 'exempt'");
    }
    if (type === 'Limited' && limited === undefined)
      spec.at('limited').required('must not be empty when type is Limited');
    if (type === 'Limited' && exempt !== undefined) spec.at('exempt').forbidden('must be nil if the type is Limited');
    if (type === 'Exempt' && limited !== undefined) {
      spec.at('limited').forbidden('must be nil if the type is not Limited');
    }
    for (const shares of [spec.at('limited'), spec.at('exempt')]) {
      shares.notNegative('nominalConcurrencyShares');
      shares.at('lendablePercent').inRange(0, 100);
    }
    spec.at('limited').notNegative('borrowingLimitPercent');
    const response = spec.at('limited').at('limitResponse');
    const queuing = response.at('queuing');
    response.at('type').oneOf(['Queue', 'Reject']);
    if (response.value?.type === 'Queue' && queuing.value === undefined) queuing.required();
    if (response.value?.type === 'Reject' && queuing.value !== undefined)
      queuing.forbidden('must be nil if type is Reject');
    queuing.at('queues').inRange(1, QUEUES_MAX);
    queuing.at('queueLengthLimit').inRange(1);
    queuing.at('handSize').inRange(1, queuing.value?.queues);
  },
  columns: [
    NAME,
    text('Type', 'Limited or Exempt.', ({ spec }) => spec.type),
    text(
      'NominalConcurrencyShares',
      'Its part of all requests.',
      ({ spec: { limited } }) => `${limited?.nominalConcurrencyShares ?? '<none>'}`,
    ),
    ...(['queues', 'handSize', 'queueLengthLimit'] as const).map((field) =>
      text<PriorityLevelConfiguration>(
        field.charAt(0).toUpperCase() + field.slice(1),
        'Of its queues.',
        ({ spec: { limited } }) => `${limited?.limitResponse.queuing?.[field] ?? '<none>'}`,
      ),
    ),
    AGE,
  ],
});
