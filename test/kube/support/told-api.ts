import type { KubeObject } from '../../../src/kube/api/object.js';
import type { ApiClient, Gvr, WatchEventFromServer } from '../../../src/kube/kit/index.js';

interface Write {
  readonly verb: 'create' | 'update' | 'patch' | 'delete';
  readonly plural: string;
  readonly object: KubeObject;
}

/** An API that takes every write, and whose watches tell what the test has them tell, when it does: in any order. */
export class ToldApi {
  readonly client: ApiClient;
  readonly writes: Write[] = [];
  /** Every read of an object waits for this hook. */
  beforeGet = async (): Promise<void> => {};
  readonly #objects = new Map<string, KubeObject>();
  readonly #watches = new Map<string, (event: WatchEventFromServer) => void>();
  #version = 1;

  /** @param there what the first lists hold, by resource */
  constructor(there: Readonly<Record<string, readonly KubeObject[]>>) {
    for (const [plural, objects] of Object.entries(there)) for (const one of objects) this.#keep(plural, one);
    const resource = (gvr: Gvr) => this.#resource(gvr, there[gvr.plural] ?? []);
    this.client = { resource, close() {} } as unknown as ApiClient;
  }

  tell(type: WatchEventFromServer['type'], plural: string, object: KubeObject): void {
    this.#keep(plural, object);
    this.#watches.get(plural)?.({ type, object });
  }

  /** Objects of a resource that were written so far. */
  of(verb: Write['verb'], plural: string): KubeObject[] {
    return this.writes.filter((one) => one.verb === verb && one.plural === plural).map(({ object }) => object);
  }

  /** Waits until the controllers have done all that they can without further events. */
  async settled(): Promise<void> {
    for (let i = 0; i < 10; i++) await new Promise((resolve) => setImmediate(resolve));
  }

  #keep(plural: string, object: KubeObject): KubeObject {
    this.#objects.set(`${plural}/${object.metadata.name}`, object);
    return object;
  }

  #write(verb: Write['verb'], plural: string, object: KubeObject): KubeObject {
    const resourceVersion = String(++this.#version);
    const name = object.metadata.name ?? `${object.metadata.generateName}${resourceVersion}`;
    const metadata = { uid: `${plural}-${name}`, ...object.metadata, name, resourceVersion };
    const written = this.#keep(plural, { status: {}, ...object, metadata });
    this.writes.push({ verb, plural, object: written });
    return written;
  }

  #resource(gvr: Gvr, items: readonly KubeObject[]) {
    const { plural } = gvr;
    const known = (name: string) => this.#objects.get(`${plural}/${name}`) as KubeObject;
    return {
      gvr,
      list: async () => ({ metadata: { resourceVersion: '1' }, items }),
      watch: (_: string, _query: object, onEvent: (event: WatchEventFromServer) => void, signal: AbortSignal) => {
        this.#watches.set(plural, onEvent);
        return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      },
      get: async (_: string, name: string) => {
        await this.beforeGet();
        return known(name);
      },
      create: async (_: string, object: KubeObject) => this.#write('create', plural, object),
      update: async (_: string, object: KubeObject) => this.#write('update', plural, object),
      patch: async (_: string, name: string, _kind: string, { metadata }: KubeObject) => {
        const before = known(name);
        return this.#write('patch', plural, { ...before, metadata: { ...before.metadata, ...metadata } });
      },
      delete: async (_: string, name: string) => this.#write('delete', plural, known(name)),
    };
  }
}
