import type {
  PodTemplateSpec,
  StatefulSet,
  StatefulSetSpec,
  StatefulSetUpdateStrategy,
} from '../../../api/api-types.js';
import { checkDnsLabel } from '../../../api/names.js';
import { AGE, NAME, text, WORKLOAD_COLUMNS } from '../columns.js';
import { setTemplateDefaults } from '../core/pod/pod-defaults.js';
import { validatePodTemplate } from '../core/pod/pod-validation.js';
import { templateWarnings } from '../core/pod/pod-warnings.js';
import { validateClaimSpec, warnOfClaimSpec } from '../core/volume-claim-rules.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { warningsOf } from '../field.js';
import { isZero, validateHundredAtMost, validateIntOrPercent } from '../field-rules.js';
import { dropGatedOfWorkload, SCALE, validateEndless, validateSelector, validateWorkloadStatus } from '../workload.js';

const LASTING = ['selector', 'volumeClaimTemplates', 'serviceName', 'podManagementPolicy'] as const;

function validateStrategy(strategy: Field<StatefulSetUpdateStrategy>): void {
  const { type, rollingUpdate } = strategy.value;
  const rolling = strategy.at('rollingUpdate');
  if (type !== 'RollingUpdate' && type !== 'OnDelete') strategy.invalid("must be 'RollingUpdate' or 'OnDelete'");
  if (type === 'OnDelete' && rollingUpdate) rolling.invalid("only allowed for updateStrategy 'RollingUpdate'");
  if (type !== 'RollingUpdate') return;
  rolling.notNegative('partition');
  const unavailable = rolling.at('maxUnavailable');
  validateIntOrPercent(unavailable);
  validateHundredAtMost(unavailable);
  if (unavailable.value !== undefined && isZero(unavailable.value)) unavailable.invalid('cannot be 0');
}

/**
 * Template as the controller completes it for each pod: with a host name, and with one volume per claim template, which
 * replaces a volume of the same name.
 */
function templateOfPods({ template, volumeClaimTemplates = [] }: StatefulSetSpec): PodTemplateSpec {
  const claims = new Set(volumeClaimTemplates.map((claim) => claim.metadata.name ?? ''));
  const others = (template.spec.volumes ?? []).filter(({ name }) => !claims.has(name));
  const volumes = [...[...claims].map((name) => ({ name, persistentVolumeClaim: { claimName: name } })), ...others];
  return { ...template, spec: { ...template.spec, volumes, hostname: '', subdomain: '' } };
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
    if (strategy.type === 'RollingUpdate' && strategy.rollingUpdate) {
      strategy.rollingUpdate.partition ??= 0;
      strategy.rollingUpdate.maxUnavailable ??= 1;
    }
    setTemplateDefaults(spec.template);
    for (const claim of spec.volumeClaimTemplates ?? []) {
      claim.apiVersion = 'v1';
      claim.kind = 'PersistentVolumeClaim';
    }
  },
  prepareForCreate: (object) => dropGatedOfWorkload(object),
  prepareForUpdate: dropGatedOfWorkload,
  validate(object) {
    const spec = object.at('spec');
    spec.notNegative('replicas', 'minReadySeconds');
    spec.at('ordinals').notNegative('start');
    const policy = spec.at('podManagementPolicy');
    if (policy.value !== 'OrderedReady' && policy.value !== 'Parallel') {
      policy.invalid("must be 'OrderedReady' or 'Parallel'");
    }
    validateStrategy(spec.at('updateStrategy'));
    const retention = spec.at('persistentVolumeClaimRetentionPolicy');
    retention.at('whenDeleted').mandatoryOneOf(['Retain', 'Delete']);
    retention.at('whenScaled').mandatoryOneOf(['Retain', 'Delete']);
    if (validateSelector(spec, 'statefulset'))
      validatePodTemplate(spec.at('template').with(templateOfPods(spec.value)));
    else spec.at('selector').invalid('');
    validateEndless(spec.at('template'), 'StatefulSet');
  },
  validateCreate(object) {
    const spec = object.at('spec');
    spec.at('serviceName').optional(checkDnsLabel);
    for (const claim of spec.at('volumeClaimTemplates').items()) validateClaimSpec(claim.at('spec'));
  },
  validateUpdate(object, old) {
    const spec = object.at('spec');
    for (const name of LASTING) spec.at(name).unchanged(old.spec[name]);
  },
  validateStatusUpdate: validateWorkloadStatus,
  warnings: (object, old) => [
    ...templateWarnings(object, old, object.spec.template),
    ...warningsOf(object, (field) => {
      // Kubernetes has its own paths here.
      for (const claim of field.at('spec').at('volumeClaimTemplates').items()) {
        warnOfClaimSpec(old ? claim.at('spec').named('Spec') : claim.with(claim.value.spec));
      }
      const limit = field.at('spec').at('revisionHistoryLimit');
      if (limit.value! < 0)
        limit.warn('a negative value retains all historical revisions; a value >= 0 is recommended');
    }),
  ],
  columns: [
    NAME,
    text('Ready', 'Pods that are ready, of those asked for.', ({ spec, status }) => {
      return `${status.readyReplicas ?? 0}/${spec.replicas ?? 0}`;
    }),
    AGE,
    ...WORKLOAD_COLUMNS,
  ],
});
