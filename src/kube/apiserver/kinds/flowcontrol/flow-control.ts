/** Objects of API priority and fairness. They are kept for clients that manage them; their status says that they have no effect. */

import { getOwn } from '../../../../base/util/objects/own.js';
import type {
  FlowSchema,
  FlowSchemaCondition,
  PolicyRulesWithSubjects,
  PriorityLevelConfiguration,
} from '../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain } from '../../../api/names.js';
import type { KubeObject } from '../../../api/object.js';
import { AGE, NAME, nameOf, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import type { Rule } from '../field-rules.js';
import { each, matches, struct } from '../field-rules.js';

const EXEMPT = 'exempt';
const PRECEDENCE_MAX = 10000;
const HASH_BITS = 60;
const VERBS = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'proxy', 'update', 'watch'];
const QUEUES_MAX = 10_000_000;

const common = {
  group: 'flowcontrol.apiserver.k8s.io',
  namespaced: false,
  hasGeneration: true,
  validateStatusUpdate,
} as const;

/** Tells in the status of a new object that requests are not limited by it. */
function markNotEnforced(object: KubeObject & { status: { conditions?: FlowSchemaCondition[] } }): void {
  const lastTransitionTime = object.metadata.creationTimestamp as string;
  const message = 'all requests share the limits --max-requests-inflight and --max-mutating-requests-inflight';
  object.status.conditions = [
    { type: 'Enforced', status: 'False', lastTransitionTime, reason: 'NotSupported', message },
  ];
}

type Names = string[] | undefined;
type Subject = PolicyRulesWithSubjects['subjects'][number];

/** Makes the rule of a list that is `*` alone, or has names. */
function starOr(named?: Rule<Names>): Rule<Names> {
  return (list) => {
    list.notEmpty();
    if (!list.value?.includes('*')) named?.(list);
    else if (list.value.length > 1) list.invalid("if '*' is present, must not specify others");
  };
}

function checkUrl(path: string): string[] {
  const isRight = /^\/[^ *]*((?<=\/)\*)?$/.test(path) && !path.includes('//');
  return isRight
    ? []
    : ["must start with a slash, have no spaces or double slashes, and have '*' only as its last part"];
}

const verbs = starOr((list) => {
  if (list.value?.some((verb) => !VERBS.includes(verb))) list.notSupported(VERBS);
});

const SUBJECTS: Readonly<Record<string, Exclude<keyof Subject, 'kind'>>> = {
  Group: 'group',
  ServiceAccount: 'serviceAccount',
  User: 'user',
};

const validateSubject = struct<Subject>({}, (subject) => {
  const meant = getOwn(SUBJECTS, subject.value.kind);
  if (meant === undefined) return subject.at('kind').notSupported(Object.keys(SUBJECTS));
  for (const [kind, name] of Object.entries(SUBJECTS)) {
    if (name !== meant && subject.value[name])
      subject.at(name).forbidden(`${name} is forbidden when subject kind is not '${kind}'`);
  }
  if (!subject.value[meant]) return subject.at(meant).required();
  if (meant !== 'serviceAccount') return subject.at(meant).at('name').mandatory();
  subject
    .at(meant)
    .at('name')
    .mandatory((name) => (name === '*' ? [] : checkDnsSubdomain(name)));
  subject.at(meant).at('namespace').mandatory(checkDnsLabel);
});

const validateRules = each(
  struct<PolicyRulesWithSubjects>(
    {
      subjects: each(validateSubject),
      nonResourceRules: each(struct({ verbs, nonResourceURLs: starOr(each(matches(checkUrl))) })),
    },
    (rule) => {
      const { resourceRules, nonResourceRules } = rule.value;
      rule.at('subjects').notEmpty('subjects must contain at least one value');
      if (!resourceRules && !nonResourceRules)
        rule.required('at least one of resourceRules and nonResourceRules has to be non-empty');
      for (const one of rule.at('resourceRules').items()) {
        verbs(one.at('verbs'));
        for (const list of [one.at('apiGroups'), one.at('resources')]) starOr()(list);
        if (!one.value.clusterScope || one.value.namespaces?.length)
          starOr(each(matches(checkDnsLabel)))(one.at('namespaces'));
      }
    },
  ),
);

function validateStatusUpdate(object: Field<FlowSchema | PriorityLevelConfiguration>): void {
  const types = new Set();
  for (const condition of object.at('status').at('conditions').items()) {
    condition.at('type').mandatory();
    condition.at('type').once(types);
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
    spec.at('type').mandatoryOneOf(['Exempt', 'Limited']);
    if ((type === 'Exempt') !== (nameOf(object.value) === EXEMPT)) {
      spec.at('type').invalid("type must be 'Exempt' if and only if name is 'exempt'");
    }
    if (type === 'Limited' && limited === undefined)
      spec.at('limited').required('must not be empty when type is Limited');
    if (type !== 'Exempt' && exempt !== undefined) spec.at('exempt').forbidden('must be nil if the type is not Exempt');
    if (type !== 'Limited' && limited !== undefined) {
      spec.at('limited').forbidden('must be nil if the type is not Limited');
    }
    if (type !== 'Limited' && type !== 'Exempt') return;
    const shares = spec.at(type === 'Limited' ? 'limited' : 'exempt');
    shares.notNegative('nominalConcurrencyShares');
    shares.at('lendablePercent').inRange(0, 100);
    if (type === 'Exempt') return;
    spec.at('limited').notNegative('borrowingLimitPercent');
    const response = spec.at('limited').at('limitResponse');
    const queuing = response.at('queuing');
    if (response.value) response.at('type').mandatoryOneOf(['Queue', 'Reject']);
    if (response.value?.type === 'Queue' && queuing.value === undefined) queuing.required();
    if (response.value?.type !== 'Queue' && queuing.value !== undefined)
      queuing.forbidden('must be nil if type is not Queue');
    if (response.value?.type !== 'Queue' || queuing.value === undefined) return;
    const { queues = 0, handSize = 0 } = queuing.value;
    queuing.at('queues').inRange(1, QUEUES_MAX);
    queuing.at('queueLengthLimit').inRange(1);
    queuing.at('handSize').inRange(1, queues);
    if (handSize <= queues && Math.log2(queues) * handSize > HASH_BITS) {
      queuing
        .at('handSize')
        .invalid(
          `required entropy bits of deckSize ${queues} and handSize ${handSize} should not be greater than ${HASH_BITS}`,
        );
    }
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
