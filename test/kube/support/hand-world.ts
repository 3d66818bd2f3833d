import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { ControllerContext, Gvr, Informer, InformerHandler, ResourceClient } from '../../../src/kube/kit/api.js';
import { ApiStatusError } from '../../../src/kube/kit/index.js';
import { KeyQueue } from '../../../src/kube/util/work-queue.js';
import { HandClock } from './hand-clock.js';

const keyOf = ({ metadata }: KubeObject): string => `${metadata.namespace ?? ''}/${metadata.name}`;

interface Heard {
  readonly heard: Map<string, KubeObject>;
  readonly handlers: Set<InformerHandler>;
  readonly indexes: Map<string, (object: KubeObject) => readonly string[]>;
}

/** A fake API server whose objects the test sets, and whose informers get events only when the test sends them. */
export class HandWorld {
  readonly clock = new HandClock();
  /** Writes so far, as `update nodes /n`. */
  readonly writes: string[] = [];
  readonly #there = new Map<string, Map<string, KubeObject>>();
  readonly #informers = new Map<string, Heard>();

  readonly context: ControllerContext = {
    client: {
      resource: (gvr) => this.#resource(gvr),
      raw: () => Promise.reject(new Error('nobody answers')),
      close() {},
    },
    informers: { of: (gvr) => this.#informer(gvr), allSynced: async () => {}, stop() {} },
    clock: this.clock,
    log: nullLogger,
    random: () => 0,
    recorder: () => ({ event: () => {} }) as never,
    queue: (name) => new KeyQueue(name, this.clock, nullLogger),
  };

  /** The server has it. */
  readonly put = (gvr: Gvr, object: KubeObject): void => {
    this.#objects(gvr).set(keyOf(object), object);
  };

  there(gvr: Gvr, key: string): KubeObject | undefined {
    return this.#objects(gvr).get(key);
  }

  /** Delivers an object to the controllers' informers. */
  tell(gvr: Gvr, object: KubeObject): void {
    const { heard, handlers } = this.#heard(gvr);
    const old = heard.get(keyOf(object));
    heard.set(keyOf(object), object);
    for (const handler of handlers) {
      if (old === undefined) handler.add?.(object);
      else handler.update?.(old, object);
    }
  }

  /** Stores the objects as a user would, and then delivers them and all writes of the controllers for a second. */
  async apply(gvr: Gvr, ...objects: KubeObject[]): Promise<void> {
    for (const object of objects) this.put(gvr, object);
    for (let round = 0; round < 10; round++) {
      for (const [plural, stored] of this.#there) {
        const of = { ...gvr, plural };
        for (const [key, object] of stored) if (this.#heard(of).heard.get(key) !== object) this.tell(of, object);
      }
      await this.clock.pass(100);
    }
  }

  /** Removes an object, and tells the informers. @param successor is stored before they hear of the removal */
  async remove(gvr: Gvr, key: string, successor?: KubeObject): Promise<void> {
    const { heard, handlers } = this.#heard(gvr);
    const last = heard.get(key)!;
    heard.delete(key);
    this.#objects(gvr).delete(key);
    if (successor) this.put(gvr, successor);
    for (const handler of handlers) handler.delete?.(last, false);
    await this.apply(gvr);
  }

  #objects({ plural }: Gvr): Map<string, KubeObject> {
    if (!this.#there.has(plural)) this.#there.set(plural, new Map());
    return this.#there.get(plural)!;
  }

  #heard({ plural }: Gvr) {
    if (!this.#informers.has(plural))
      this.#informers.set(plural, { heard: new Map(), handlers: new Set(), indexes: new Map() });
    return this.#informers.get(plural)!;
  }

  #resource(gvr: Gvr): ResourceClient {
    const objects = this.#objects(gvr);
    const find = (key: string): KubeObject => {
      const object = objects.get(key);
      if (object === undefined) throw new ApiStatusError(404, 'NotFound', `${gvr.plural} ${key}`);
      return object;
    };
    const write = async (verb: string, object: KubeObject): Promise<KubeObject> => {
      this.writes.push(`${verb} ${gvr.plural} ${keyOf(object)}`);
      objects.set(keyOf(object), object);
      return object;
    };
    return {
      get: async (namespace: string, name: string) => find(`${namespace}/${name}`),
      list: async () => ({ items: [...objects.values()] }),
      create: (_: string, object: KubeObject) => write('create', object),
      update: (_: string, object: KubeObject) => write('update', object),
      delete: async (namespace: string, name: string) => {
        this.writes.push(`delete ${gvr.plural} ${namespace}/${name}`);
        objects.delete(`${namespace}/${name}`);
      },
    } as unknown as ResourceClient;
  }

  #informer(gvr: Gvr): Informer {
    const { heard, handlers, indexes } = this.#heard(gvr);
    const list = (): KubeObject[] => [...heard.values()];
    return {
      gvr,
      synced: true,
      whenSynced: async () => {},
      get: (namespace, name) => heard.get(`${namespace}/${name}`),
      list,
      byIndex: (name, value) => list().filter((object) => indexes.get(name)?.(object).includes(value) ?? true),
      addIndex: (name, of) => void indexes.set(name, of),
      onChange(handler) {
        handlers.add(handler);
        for (const object of heard.values()) handler.add?.(object);
        return () => void handlers.delete(handler);
      },
    };
  }
}
