import type { Node, Taint } from '../../../api/api-types.js';
import { copyJson, equalJson } from '../../../api/json-value.js';
import { checkLabelValue, checkQualifiedName, SUBDOMAIN_LENGTH_MAX } from '../../../api/names.js';
import { AGE, NAME, NONE, text, UNKNOWN, wide } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { checkCidr, cidrWarnings, isSix } from '../ip.js';
import { validateAmount } from './pod/resource-validation.js';
import { TAINT_EFFECTS } from './pod/scheduling-validation.js';

const ROLE_PREFIX = 'node-role.kubernetes.io/';
const ROLE_LABEL = 'kubernetes.io/role';

function statusText({ spec, status }: Node): string {
  const ready = status.conditions?.find((c) => c.type === 'Ready');
  const word = ready === undefined ? 'Unknown' : ready.status === 'True' ? 'Ready' : 'NotReady';
  return spec.unschedulable ? `${word},SchedulingDisabled` : word;
}

function rolesText({ metadata }: Node): string {
  const roles = Object.entries(metadata.labels ?? {}).flatMap(([key, value]) => {
    if (key.startsWith(ROLE_PREFIX)) return [key.slice(ROLE_PREFIX.length)];
    return key === ROLE_LABEL ? [value] : [];
  });
  return [...new Set(roles.filter((role) => role !== ''))].sort().join(',') || NONE;
}

function addressOf({ status }: Node, type: string): string {
  return status.addresses?.find((address) => address.type === type)?.address || NONE;
}

function validateTaints(taints: Field<Taint[] | undefined>): void {
  const seen = new Set<string>();
  // Kubernetes reports taints under `metadata`.
  for (const taint of taints.as('metadata.taints').items()) {
    taint.at('key').matches(checkQualifiedName);
    taint.at('value').optional(checkLabelValue);
    taint.at('effect').mandatoryOneOf(TAINT_EFFECTS);
    const pair = `${taint.value.key}:${taint.value.effect}`;
    if (seen.has(pair)) taint.duplicate(taint.value, 'taints must be unique by key and effect pair');
    seen.add(pair);
  }
}

function validateAmounts(node: Field<Node>): void {
  for (const property of ['capacity', 'allocatable'] as const) {
    const field = node.at('status').at(property);
    // Kubernetes reports these without brackets.
    for (const [name, amount] of field.entries()) validateAmount(name, amount.as(`${field.path}.${name}`));
  }
}

const FEATURE = /^[A-Z][a-zA-Z0-9]*(\/[a-zA-Z][a-zA-Z0-9]*)*$/;

function validateFeatures(node: Field<Node>): void {
  let before: string | undefined;
  for (const feature of node.at('status').at('declaredFeatures').items()) {
    const { value } = feature;
    if (value.length > SUBDOMAIN_LENGTH_MAX || !FEATURE.test(value)) {
      feature.invalid(
        `must be a name like MyFeature or MyFeature/mySubFeature, of at most ${SUBDOMAIN_LENGTH_MAX} characters`,
      );
    }
    if (value === before) feature.duplicate();
    else if (before !== undefined && value < before) feature.invalid('list must be sorted alphabetically');
    before = value;
  }
}

function kernelText({ status: { nodeInfo } }: Node): string {
  return `${nodeInfo.kernelVersion || UNKNOWN}${nodeInfo.architecture ? ` (${nodeInfo.architecture})` : ''}`;
}

/** Kubelets no longer take their configuration from the API, and the policy of preemption is alpha. */
function dropConfig({ spec, status }: Node): void {
  delete spec.podPreemptionPolicy;
  delete spec.configSource;
  delete status.config;
}

export const nodeKind = defineKind<Node>({
  kind: 'Node',
  shortNames: ['no'],
  namespaced: false,
  storageDir: 'minions',
  subresources: [
    {
      name: 'proxy',
      exchanges: { group: '', version: 'v1', kind: 'NodeProxyOptions' },
      verbs: ['create', 'delete', 'get', 'patch', 'update'],
    },
  ],
  // A kubelet sends the status of its node when it registers it.
  keepsStatusOnCreate: true,
  setDefaults({ spec, status }) {
    // podCIDR is the first of podCIDRs. If they differ, podCIDR wins.
    const [first] = spec.podCIDRs ?? [];
    if (spec.podCIDR && first !== spec.podCIDR) spec.podCIDRs = [spec.podCIDR];
    else if (first !== undefined) spec.podCIDR = first;
    if (status.capacity) status.allocatable ??= copyJson(status.capacity);
  },
  prepareForCreate: dropConfig,
  prepareForUpdate: dropConfig,
  prepareForStatusUpdate: dropConfig,
  validate(node) {
    const cidrs = node.at('spec').at('podCIDRs');
    validateTaints(node.at('spec').at('taints'));
    for (const cidr of cidrs.items()) cidr.matches(checkCidr);
    const families = (cidrs.value ?? []).map(isSix);
    if (new Set(families).size < families.length) {
      cidrs.invalid('may specify no more than one CIDR for each IP family');
    }
    validateAmounts(node);
    validateFeatures(node);
  },
  validateCreate(node) {
    const swap = node.at('status').at('nodeInfo').at('swap').at('capacity').as('metadata.nodeSwapStatus.capacity');
    if (swap.value !== undefined && swap.value <= 0) swap.invalid('must be greater than 0');
  },
  validateUpdate(node, { spec: then }) {
    const spec = node.at('spec');
    const now = spec.value;
    if (then.podCIDRs?.length && !equalJson(now.podCIDRs, then.podCIDRs)) {
      spec.at('podCIDRs').forbidden('node updates may not change podCIDR except from "" to valid');
    }
    if ((now.externalID ?? '') !== (then.externalID ?? '')) spec.at('externalID').forbidden('may not be updated');
    if (then.providerID && now.providerID !== then.providerID) {
      spec.at('providerID').invalid(`field cannot be ${now.providerID ? 'modified' : 'cleared'} once set`, null);
    }
  },
  validateStatusUpdate(node) {
    validateAmounts(node);
    validateFeatures(node);
    const seen = new Set<string>();
    for (const address of node.at('status').at('addresses').items()) {
      const pair = `${address.value.type} ${address.value.address}`;
      if (seen.has(pair)) address.duplicate();
      seen.add(pair);
    }
  },
  warnings: ({ spec: { externalID, podCIDRs = [] } }) => [
    ...(externalID ? ['spec.externalID: this field is deprecated, and is unused by Kubernetes'] : []),
    ...podCIDRs.flatMap((cidr, i) => cidrWarnings(`spec.podCIDRs[${i}]`, cidr)),
  ],
  fieldSelectors: { 'spec.unschedulable': ({ spec }) => String(spec.unschedulable === true) },
  columns: [
    NAME,
    text('Status', 'Whether it takes pods.', statusText),
    text('Roles', 'What it is for, by its labels.', rolesText),
    AGE,
    text('Version', 'Of its kubelet.', ({ status }) => status.nodeInfo.kubeletVersion),
    wide(text('Internal-IP', 'Its address inside of the cluster.', (node) => addressOf(node, 'InternalIP'))),
    wide(text('External-IP', 'Its address outside of it.', (node) => addressOf(node, 'ExternalIP'))),
    wide(text('OS-Image', 'Its operating system.', ({ status }) => status.nodeInfo.osImage || UNKNOWN)),
    wide(text('Kernel-Version', 'And that of the kernel.', kernelText)),
    wide(
      text('Container-Runtime', 'What runs its containers.', ({ status }) => {
        return status.nodeInfo.containerRuntimeVersion || UNKNOWN;
      }),
    ),
  ],
});
