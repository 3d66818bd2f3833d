/** The kind CustomResourceDefinition with its validation. */

import { CLEANUP_FINALIZER } from '../../api/metadata-validation.js';
import { customResourceDefinitionKind } from '../kinds/apiextensions/custom-resource-definition.js';
import { errorsOf } from '../kinds/field.js';
import type { Kind } from '../kinds/kind.js';
import type { Definition } from './definition.js';
import { checkDefinitionRules, validateDefinition, validateDefinitionUpdate } from './definition-validation.js';

export const definitionKind: Kind<Definition> = {
  ...customResourceDefinitionKind,
  // Keeps the definition until its objects are deleted.
  deletionFinalizer: CLEANUP_FINALIZER,
  validate: (object) => errorsOf(object, validateDefinition),
  checkRules: (object, _old, errors) => checkDefinitionRules(object, errors),
  validateUpdate: (object, old) => errorsOf(object, (field) => validateDefinitionUpdate(field, old)),
};
