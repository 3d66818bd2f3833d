import type { PodTemplate } from '../../../api/api-types.js';
import { containerColumns, labelsText, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import { dropGatedOfTemplate } from '../gated-fields.js';
import { setTemplateDefaults } from './pod/pod-defaults.js';
import { validatePodTemplate } from './pod/pod-validation.js';
import { templateWarnings } from './pod/pod-warnings.js';

export const podTemplateKind = defineKind<PodTemplate>({
  kind: 'PodTemplate',
  hasGeneration: true,
  deleteReturnsObject: true,
  setDefaults: ({ template }) => setTemplateDefaults(template),
  prepareForCreate: ({ template }) => dropGatedOfTemplate(template),
  prepareForUpdate: ({ template }, old) => dropGatedOfTemplate(template, old.template),
  validate: (object) => validatePodTemplate(object.at('template')),
  warnings: (object, old) => templateWarnings(object, old, object.template, 'template'),
  columns: [
    NAME,
    ...containerColumns<PodTemplate>(({ template }) => template),
    text('Pod Labels', 'Labels of a pod.', ({ template }) => labelsText(template.metadata.labels)),
  ],
});
