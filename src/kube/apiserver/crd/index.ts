/** Public interface: custom resources and APIServices. */
import type { Kind } from '../kinds/kind.js';
import { definitionKind } from './definition-kind.js';

export { ApiServices, type ApiServicesOptions, type RemoteService, SIMULATED } from './api-services.js';
export { customKinds } from './custom-kind.js';
export type { Definition } from './definition.js';
export { DefinitionController, type DefinitionControllerOptions } from './definition-controller.js';
export { definitionKind } from './definition-kind.js';

/** Built-in kinds that need code of this module, for `builtinKinds({ extensions })`. */
export const extensionKinds: readonly Kind[] = [definitionKind];
