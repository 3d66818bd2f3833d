import type { Pod } from '../../../../api/api-types.js';
import { hasCondition } from '../../../../api/conditions.js';
import { putBack } from '../../changed-fields.js';
import { AGE, age, NAME, NONE, nameOf, text, wide } from '../../columns.js';
import { defineKind } from '../../define.js';
import { dropGatedOfPod } from '../../gated-fields.js';
import type { RowCondition, Subresource } from '../../kind.js';
import { adoptAppArmorAnnotations } from './pod-annotations.js';
import { setPodDefaults, setPodResourceDefaults } from './pod-defaults.js';
import { keepResizeOnly, validatePodResize } from './pod-resize.js';
import { isTerminal, summarizePod } from './pod-status.js';
import { preparePodStatus, validatePodStatus } from './pod-status-validation.js';
import { validateEphemeralContainersUpdate, validatePodUpdate } from './pod-update.js';
import { validateNewPod, validatePod } from './pod-validation.js';
import { podStatusWarnings, podWarnings } from './pod-warnings.js';
import { qosClassOf } from './qos-class.js';
import { applyLabelKeys } from './scheduling-validation.js';

const V1 = { group: '', version: 'v1' } as const;

const SUBRESOURCES: readonly Subresource[] = [
  { name: 'attach', exchanges: { ...V1, kind: 'PodAttachOptions' }, verbs: ['create', 'get'] },
  { name: 'binding', exchanges: { ...V1, kind: 'Binding' }, verbs: ['create'] },
  { name: 'ephemeralcontainers', verbs: ['get', 'patch', 'update'] },
  { name: 'eviction', exchanges: { group: 'policy', version: 'v1', kind: 'Eviction' }, verbs: ['create'] },
  { name: 'exec', exchanges: { ...V1, kind: 'PodExecOptions' }, verbs: ['create', 'get'] },
  { name: 'log', verbs: ['get'] },
  { name: 'portforward', exchanges: { ...V1, kind: 'PodPortForwardOptions' }, verbs: ['create', 'get'] },
  {
    name: 'proxy',
    exchanges: { ...V1, kind: 'PodProxyOptions' },
    verbs: ['create', 'delete', 'get', 'patch', 'update'],
  },
  { name: 'resize', verbs: ['get', 'patch', 'update'] },
];

const GRACE_SECONDS = 30;

function rowConditions({ status: { phase } }: Pod): RowCondition[] {
  const message = phase === 'Succeeded' ? 'The pod has completed successfully.' : 'The pod failed.';
  return phase === 'Succeeded' || phase === 'Failed'
    ? [{ type: 'Completed', status: 'True', reason: phase, message }]
    : [];
}

function readinessGates(pod: Pod): string {
  const { readinessGates: gates = [] } = pod.spec;
  const met = gates.filter((gate) => hasCondition(pod, gate.conditionType));
  return gates.length === 0 ? NONE : `${met.length}/${gates.length}`;
}

export const podKind = defineKind<Pod>({
  kind: 'Pod',
  shortNames: ['po'],
  categories: ['all'],
  hasGeneration: true,
  subresources: SUBRESOURCES,
  deleteReturnsObject: true,
  setDefaults: setPodDefaults,
  prepareForCreate(pod, warn) {
    const { metadata, spec } = pod;
    dropGatedOfPod(spec);
    setPodResourceDefaults(spec);
    applyLabelKeys(pod);
    adoptAppArmorAnnotations(pod, warn);
    pod.status = { phase: 'Pending', qosClass: qosClassOf(spec) };
    if (!spec.schedulingGates?.length) return;
    const message = 'Scheduling is blocked due to non-empty scheduling gates';
    const since = metadata.creationTimestamp && { lastTransitionTime: metadata.creationTimestamp };
    pod.status.conditions = [{ type: 'PodScheduled', status: 'False', reason: 'SchedulingGated', message, ...since }];
  },
  prepareForUpdate({ spec }, old) {
    dropGatedOfPod(spec, old.spec);
    if (!spec.resources) putBack(spec, old.spec, 'resources');
    if (Object.keys({ ...spec.overhead, ...old.spec.overhead }).length === 0) putBack(spec, old.spec, 'overhead');
  },
  prepareForStatusUpdate: preparePodStatus,
  preparePart(pod, old, subresource) {
    if (subresource === 'resize') keepResizeOnly(pod.spec, old.spec);
    dropGatedOfPod(pod.spec, old.spec);
  },
  validate: validatePod,
  validateCreate: validateNewPod,
  validateUpdate: validatePodUpdate,
  validateStatusUpdate: validatePodStatus,
  validatePartUpdate: (pod, old, subresource) =>
    subresource === 'resize' ? validatePodResize(pod, old) : validateEphemeralContainersUpdate(pod, old),
  warnings: podWarnings,
  statusWarnings: podStatusWarnings,
  // An unscheduled pod has no processes to wait for and is deleted at once.
  graceSeconds({ spec, status }, asked) {
    if (!spec.nodeName || isTerminal(status)) return 0;
    const grace = asked ?? spec.terminationGracePeriodSeconds ?? GRACE_SECONDS;
    return grace < 0 ? 1 : grace;
  },
  fieldSelectors: {
    'spec.hostNetwork': ({ spec }) => String(spec.hostNetwork === true),
    'spec.nodeName': ({ spec }) => spec.nodeName ?? '',
    'spec.restartPolicy': ({ spec }) => spec.restartPolicy ?? '',
    'spec.schedulerName': ({ spec }) => spec.schedulerName ?? '',
    'spec.serviceAccountName': ({ spec }) => spec.serviceAccountName ?? '',
    'status.nominatedNodeName': ({ status }) => status.nominatedNodeName ?? '',
    'status.phase': ({ status }) => status.phase ?? '',
    'status.podIP': ({ status }) => status.podIPs?.[0]?.ip ?? status.podIP ?? '',
    'status.podIPs': ({ status }) => (status.podIPs ?? []).map((entry) => entry.ip).join(','),
  },
  columns: [
    NAME,
    text('Ready', 'Containers that are ready, of all.'),
    text('Status', 'What the pod is doing, in a word.'),
    text('Restarts', 'How often its containers were started again, and when last.'),
    AGE,
    wide(text('IP', 'Address of the pod.')),
    wide(text('Node', 'Where it runs.')),
    wide(text('Nominated Node', 'Where it will run when others have made room.')),
    wide(text('Readiness Gates', 'Further conditions that are met, of all that are asked for.')),
  ],
  // Three cells share a summary.
  cells(pod, now) {
    const { ready, status, restarts } = summarizePod(pod, now);
    const ip = pod.status.podIPs?.[0]?.ip || pod.status.podIP || NONE;
    const nominated = pod.status.nominatedNodeName || NONE;
    const node = pod.spec.nodeName || NONE;
    return [nameOf(pod), ready, status, restarts, age(pod, now), ip, node, nominated, readinessGates(pod)];
  },
  rowConditions,
});
