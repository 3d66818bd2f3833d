/** The kind CustomResourceDefinition with its validation. */

import { withCondition } from '../../api/conditions.js';
import { CLEANUP_FINALIZER } from '../../api/metadata-validation.js';
import { customResourceDefinitionKind } from '../kinds/apiextensions/custom-resource-definition.js';
import { errorsOf } from '../kinds/field.js';
import type { Kind } from '../kinds/kind.js';
import type { Definition } from './definition.js';
import {
  validateDefinition,
  validateDefinitionName,
  validateDefinitionStatus,
  validateDefinitionUpdate,
} from './definition-validation.js';
import { checkSchemas, warnOfSchemas } from './schema-validation.js';

export const definitionKind: Kind<Definition> = {
  ...customResourceDefinitionKind,
  // Keeps the definition until its objects are deleted.
  deletionFinalizer: CLEANUP_FINALIZER,
  prepareForDeletion({ status }, now) {
    const message = 'CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon';
    const pending = { type: 'Terminating', status: 'True', reason: 'InstanceDeletionPending', message };
    status.conditions = withCondition(status.conditions, pending, now);
  },
  validate: (object, old) => errorsOf(object, validateDefinition, old),
  validateCreate: (object) => errorsOf(object, validateDefinitionName),
  validateStatusUpdate: (object, old) => errorsOf(object, validateDefinitionStatus, old),
  checkRules: checkSchemas,
  warnings: warnOfSchemas,
  validateUpdate: (object, old) => errorsOf(object, (field) => validateDefinitionUpdate(field, old)),
};
