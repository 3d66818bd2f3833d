/** Handlers of subresources that are more than a part of their object, one file each. */
import type { Kind } from '../../kinds/kind.js';
import type { Exchange } from '../exchange.js';

/** Sends the response or throws an ApiError. Called only for verbs that the kind declares. */
export type SubresourceHandler = (exchange: Exchange, kind: Kind) => Promise<void>;

export class Subresources {
  readonly #handlers = new Map<string, SubresourceHandler>();

  /** @param of `<group>/<plural>`: `/pods`, `apps/deployments`; or `*` for every kind that declares it */
  add(of: string, name: string, handler: SubresourceHandler): this {
    this.#handlers.set(`${of} ${name}`, handler);
    return this;
  }

  find(kind: Kind, name: string): SubresourceHandler | undefined {
    return this.#handlers.get(`${kind.group}/${kind.plural} ${name}`) ?? this.#handlers.get(`* ${name}`);
  }
}
