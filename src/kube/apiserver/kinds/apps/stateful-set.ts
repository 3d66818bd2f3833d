import type { StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy } from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { checkDnsLabel } from '../../../api/names.js';
import { AGE, NAME, text, WORKLOAD_COLUMNS } from '../columns.js';
import { setTemplateDefaults } from '../core/pod/pod-defaults.js';
import { templateWarnings } from '../core/pod/pod-warnings.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { validateHundredAtMost, validateIntOrPercent } from '../field-rules.js';
import { SCALE, validateSelectorAndTemplate } from '../workload.js';

const FORBIDDEN =
  "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden";

/** Hides what an update may change. */
const MUTABLE = {
  replicas: undefined,
  ordinals: undefined,
  template: undefined,
  updateStrategy: undefined,
  revisionHistoryLimit: undefined,
  persistentVolumeClaimRetentionPolicy: undefined,
  minReadySeconds: undefined,
};

function validateStrategy(strategy: Field<StatefulSetUpdateStrategy>): void {
  const { type, rollingUpdate } = strategy.value;
  const rolling = strategy.at('rollingUpdate');
  if (type !== 'RollingUpdate' && type !== 'OnDelete') strategy.invalid("must be 'RollingUpdate' or 'OnDelete'");
  if (type === 'OnDelete' && rollingUpdate) rolling.invalid("only allowed for updateStrategy 'RollingUpdate'");
  if (type !== 'RollingUpdate') return;
  rolling.notNegative('partition');
  validateIntOrPercent(rolling.at('maxUnavailable'));
  validateHundredAtMost(rolling.at('maxUnavailable'));
}

/**
 * Spec with the volumes that the controller adds to each pod: one per claim template, which replaces a volume of the
 * same name.
 */
function withClaimVolumes(spec: StatefulSetSpec): StatefulSetSpec {
  const claims = (spec.volumeClaimTemplates ?? []).map((claim) => claim.metadata.name);
  const { template } = spec;
  const others = (template.spec.volumes ?? []).filter(({ name }) => !claims.includes(name));
  const volumes = [...others, ...claims.map((name = '') => ({ name, persistentVolumeClaim: { claimName: name } }))];
  return { ...spec, template: { ...template, spec: { ...template.spec, volumes } } };
}

export const statefulSetKind = defineKind<StatefulSet>({
  group: 'apps',
  kind: 'StatefulSet',
  shortNames: ['sts'],
  categories: ['all'],
  nameRule: 'dns-label',
  hasGeneration: true,
  scale: SCALE,
  setDefaults({ spec }) {
    const strategy = spec.updateStrategy;
    if (!strategy.type) {
      strategy.type = 'RollingUpdate';
      strategy.rollingUpdate ??= {};
    }
    if (strategy.type === 'RollingUpdate' && strategy.rollingUpdate) strategy.rollingUpdate.partition ??= 0;
    setTemplateDefaults(spec.template);
    for (const claim of spec.volumeClaimTemplates ?? []) {
      claim.apiVersion = 'v1';
      claim.kind = 'PersistentVolumeClaim';
    }
  },
  validate(object) {
    const spec = object.at('spec');
    spec.notNegative('replicas', 'minReadySeconds');
    spec.at('serviceName').optional(checkDnsLabel);
    spec.at('ordinals').notNegative('start');
    const policy = spec.at('podManagementPolicy');
    if (policy.value !== 'OrderedReady' && policy.value !== 'Parallel') {
      policy.invalid("must be 'OrderedReady' or 'Parallel'");
    }
    validateStrategy(spec.at('updateStrategy'));
    const retention = spec.at('persistentVolumeClaimRetentionPolicy');
    retention.at('whenDeleted').mandatoryOneOf(['Retain', 'Delete']);
    retention.at('whenScaled').mandatoryOneOf(['Retain', 'Delete']);
    validateSelectorAndTemplate(spec.with(withClaimVolumes(spec.value)), 'statefulset');
  },
  validateUpdate(object, old) {
    const spec = object.at('spec');
    if (!equalJson({ ...spec.value, ...MUTABLE }, { ...old.spec, ...MUTABLE })) spec.forbidden(FORBIDDEN);
  },
  warnings(object, old) {
    const warnings = templateWarnings(object, old, object.spec.template);
    if (object.spec.revisionHistoryLimit! >= 0) return warnings;
    const why = 'a negative value retains all historical revisions; a value >= 0 is recommended';
    return [...warnings, `spec.revisionHistoryLimit: ${why}`];
  },
  columns: [
    NAME,
    text('Ready', 'Pods that are ready, of those asked for.', ({ spec, status }) => {
      return `${status.readyReplicas ?? 0}/${spec.replicas ?? 0}`;
    }),
    AGE,
    ...WORKLOAD_COLUMNS,
  ],
});
