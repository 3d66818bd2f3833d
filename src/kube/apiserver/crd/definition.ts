/** CustomResourceDefinitions and their conditions. */
import type { CustomResourceDefinition, CustomResourceDefinitionCondition } from '../../api/api-types.js';

export type Definition = CustomResourceDefinition;

/** Condition whose time is set when its status changes. */
export type NewCondition = Omit<CustomResourceDefinitionCondition, 'lastTransitionTime'>;
