/**
 * Runs the admission plug-ins in order: first all mutating halves, later all validating ones. If one refuses, the side
 * effects of earlier ones are undone.
 */

import { serviceUnavailable } from '../../api/api-error.js';
import type { Undo } from '../kinds/kind.js';
import type { Admission, AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';

export class AdmissionChain implements Admission {
  #plugins: readonly AdmissionPlugin[] | undefined;

  /**
   * @param plugins plug-ins in the order in which they run. They read objects through the resources, which need this
   * chain first, so it is usually created without them and receives them by `use`.
   */
  constructor(plugins?: readonly AdmissionPlugin[]) {
    this.#plugins = plugins;
  }

  use(plugins: readonly AdmissionPlugin[]): void {
    this.#plugins = plugins;
  }

  /** @throws ApiError of the first plug-in that refuses */
  admit(request: AdmissionRequest): Promise<void> {
    return this.#run(request, (plugin, guarded) => plugin.admit?.(guarded));
  }

  /** @throws ApiError of the first plug-in that refuses */
  validate(request: AdmissionRequest): Promise<void> {
    return this.#run(request, (plugin, guarded) => plugin.validate?.(guarded));
  }

  async #run(
    request: AdmissionRequest,
    turn: (plugin: AdmissionPlugin, request: AdmissionRequest) => Promise<void> | undefined,
  ): Promise<void> {
    // Without its plug-ins the chain cannot decide yet.
    if (this.#plugins === undefined) throw serviceUnavailable();
    const undos: Undo[] = [];
    const guarded: AdmissionRequest = {
      ...request,
      onFailure: (undo: Undo) => void undos.push(undo),
      warn: (text: string) => request.warn(text),
    };
    try {
      for (const plugin of this.#plugins) {
        const work = turn(plugin, guarded);
        if (work !== undefined) await work;
      }
    } catch (error) {
      for (const undo of undos.reverse()) await undo();
      throw error;
    }
    // All plug-ins agreed. The caller undoes their side effects if the write fails.
    for (const undo of undos) request.onFailure?.(undo);
  }
}
