import type { ConfigMap, ConfigMapProjection, Secret } from '../../api/api-types.js';
import type { CONFIG_MAPS, ControllerContext } from '../../kit/index.js';
import { keyOf, orNull, SECRETS } from '../../kit/index.js';

type Kind = typeof CONFIG_MAPS | typeof SECRETS;

/** ConfigMaps and Secrets for the pods of this process: one list and watch for each kind, not for each pod. */
export class ConfigObjects {
  static readonly #known = new WeakMap<ControllerContext, ConfigObjects>();
  readonly #context: ControllerContext;
  readonly #followers = new Map<Kind, Map<string, Set<() => void>>>();

  private constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Returns the instance that all users of a context share. */
  static of(context: ControllerContext): ConfigObjects {
    let known = ConfigObjects.#known.get(context);
    if (known === undefined) ConfigObjects.#known.set(context, (known = new ConfigObjects(context)));
    return known;
  }

  /**
   * @param ref reference from the pod's spec
   * @returns null if the object is missing, but optional
   * @throws Error `configmap "x" not found`
   */
  async get(
    kind: Kind,
    namespace: string,
    { name = '', optional = false }: ConfigMapProjection,
  ): Promise<ConfigMap | Secret | null> {
    const informer = this.#context.informers.of(kind);
    await informer.whenSynced();
    // The informer may not have an object yet that was just created.
    const found =
      informer.get(namespace, name) ?? (await orNull(this.#context.client.resource(kind).get(namespace, name)));
    if (found === null && !optional)
      throw new Error(`${kind === SECRETS ? 'secret' : 'configmap'} ${JSON.stringify(name)} not found`);
    return found;
  }

  /** Calls whenever the object is created, changed or deleted. @returns a function that ends it */
  follow(kind: Kind, namespace: string, name: string, onChange: () => void): () => void {
    const byKey = this.#following(kind);
    const key = `${namespace}/${name}`;
    const followers = byKey.get(key) ?? new Set();
    byKey.set(key, followers.add(onChange));
    return () => {
      followers.delete(onChange);
      if (followers.size === 0 && byKey.get(key) === followers) byKey.delete(key);
    };
  }

  #following(kind: Kind): Map<string, Set<() => void>> {
    const known = this.#followers.get(kind);
    if (known !== undefined) return known;
    const byKey = new Map<string, Set<() => void>>();
    this.#followers.set(kind, byKey);
    const notify = (object: ConfigMap | Secret): void =>
      byKey.get(keyOf(object))?.forEach((follower) => void follower());
    this.#context.informers.of(kind).onChange({ add: notify, update: (_, object) => notify(object), delete: notify });
    return byKey;
  }
}
