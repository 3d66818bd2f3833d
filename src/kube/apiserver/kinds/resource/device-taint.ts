/** Taints of devices, and DeviceTaintRule, which puts one on the devices that it selects. */

import { ageSince } from '../../../api/age.js';
import type { DeviceTaint, DeviceTaintRule, DeviceTaintRuleSpec, DeviceTaintSelector } from '../../../api/api-types.js';
import { checkLabelValue, checkQualifiedName } from '../../../api/names.js';
import { timeText } from '../../../api/time-text.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import { ifSet, mandatoryOneOf, matches, optional, struct, validateConditions } from '../field-rules.js';
import { GROUP, LABEL, TAINT_EFFECTS, validateDriver, validatePool } from './device-rules.js';

const CONDITIONS_MAX = 8;

export const TAINT = struct<DeviceTaint>({
  key: matches(checkQualifiedName),
  value: optional(checkLabelValue),
  effect: mandatoryOneOf(...TAINT_EFFECTS),
});

/** Tolerations count their seconds from this time. */
export function setTaintTime(taint: DeviceTaint): void {
  taint.timeAdded ??= timeText(Date.now());
}

export const deviceTaintRuleKind = defineKind<DeviceTaintRule>({
  group: GROUP,
  kind: 'DeviceTaintRule',
  namespaced: false,
  hasGeneration: true,
  allowUnconditionalUpdate: false,
  setDefaults: ({ spec }) => setTaintTime(spec.taint),
  prepareForUpdate({ spec: { taint } }, { spec: { taint: then } }) {
    if (taint.effect === then.effect || taint.timeAdded !== then.timeAdded) return;
    delete taint.timeAdded;
    setTaintTime(taint);
  },
  validate: struct<DeviceTaintRule>({
    spec: struct<DeviceTaintRuleSpec>({
      deviceSelector: struct<DeviceTaintSelector>({
        driver: ifSet(validateDriver),
        pool: ifSet(validatePool),
        device: ifSet(LABEL),
      }),
      taint: TAINT,
    }),
  }),
  validateStatusUpdate(rule) {
    const conditions = rule.at('status').at('conditions');
    validateConditions(conditions);
    conditions.atMost(CONDITIONS_MAX);
  },
  columns: [
    NAME,
    text('Key', 'Key of the taint.', ({ spec }) => spec.taint.key),
    text('Value', 'Value of the taint.', ({ spec }) => spec.taint.value ?? ''),
    text('Effect', 'What happens to pods that do not tolerate it.', ({ spec }) => spec.taint.effect),
    text('TimeAdded', 'Time since the taint was added.', ({ spec }, now) => ageSince(spec.taint.timeAdded, now)),
    AGE,
  ],
});
