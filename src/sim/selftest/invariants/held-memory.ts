import { setFlagsFromString } from 'node:v8';

/** What an object is taken to cost beside its buffers, so that a long queue of small things counts too. */
const OBJECT_BYTES = 32;
/** Classes of the simulated machine and of the clients, whose memory is not the member's. */
const OUTSIDE = /^(Sim[A-Z]\w*|Engine|Incarnation)$/;

export interface HeldMemory {
  readonly bytes: number;
  /** The classes that hold the most, for a report. */
  readonly largest: string;
}

/**
 * Measures the memory that can be reached from `roots` through fields, private ones included, and through collections. It asks
 * no counter of the member. A view counts with the whole buffer that it keeps alive, and a shared buffer counts once.
 *
 * Strings and the variables of closures and generators are not seen. `npm run suite -- memory` measures real processes, and sees those too.
 */
export function heldMemory(roots: readonly object[]): HeldMemory {
  const seen = new Set<object>();
  const byHolder = new Map<string, number>();
  /** Objects to visit, each with the name of the nearest class on the way to it. */
  const queue: [object, string][] = [];
  const add = (holder: string, bytes: number): void => void byHolder.set(holder, (byHolder.get(holder) ?? 0) + bytes);
  const reach = (value: unknown, holder: string): void => {
    if (typeof value !== 'object' || value === null || seen.has(value)) return;
    seen.add(value);
    queue.push([value, holder]);
  };
  for (const root of roots) reach(root, 'the member');
  for (const [value, holder] of queue) {
    add(holder, OBJECT_BYTES);
    if (ArrayBuffer.isView(value)) {
      // All members and clients of the simulator share Node's pool of small buffers.
      if (value.buffer.byteLength === Buffer.poolSize) add(holder, value.byteLength);
      else reach(value.buffer, holder);
    } else if (value instanceof ArrayBuffer) add(holder, value.byteLength);
    else if (Array.isArray(value) || value instanceof Set) for (const item of value) reach(item, holder);
    else if (value instanceof Map) for (const item of [...value.keys(), ...value.values()]) reach(item, holder);
    else {
      const { name, privateNames } = classOf(value);
      if (OUTSIDE.test(name)) continue;
      const next = privateNames.length === 0 || CONTAINER.test(name) ? holder : name;
      for (const field of Object.values(Object.getOwnPropertyDescriptors(value))) reach(field.value, next);
      for (const field of privateNames) reach(readPrivate(value, field), next);
    }
  }
  const sorted = [...byHolder].sort((a, b) => b[1] - a[1]);
  const largest = sorted.slice(0, 3).map(([holder, bytes]) => `${bytes} in ${holder}`);
  return { bytes: sorted.reduce((sum, [, bytes]) => sum + bytes, 0), largest: largest.join(', ') };
}

/** Classes whose content is reported under the name of their owner. */
const CONTAINER = /^(RingBuffer|CallTable)$/;

interface ClassFacts {
  readonly name: string;
  readonly privateNames: readonly string[];
}

const PLAIN: ClassFacts = { name: '', privateNames: [] };
const CLASSES = new WeakMap<object, ClassFacts>([[Object.prototype, PLAIN]]);

/** Finds the private fields of an object in the source text of its class and of the base classes. */
function classOf(value: object): ClassFacts {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (typeof prototype?.constructor !== 'function') return PLAIN;
  let facts = CLASSES.get(prototype);
  if (facts === undefined) {
    const type = prototype.constructor;
    const own = String(type).match(/(?<=^[ \t]{1,8})#\w+(?=;| = )/gm) ?? [];
    facts = { name: type.name, privateNames: [...own, ...classOf(prototype).privateNames] };
    CLASSES.set(prototype, facts);
  }
  return facts;
}

let getPrivateMember: ((object: object, name: string) => unknown) | null = null;

/**
 * JavaScript has no reflection on private fields, so this calls the function of V8 that debuggers use. The inspector's protocol
 * and heap snapshots would be a hundred times slower.
 * @throws if a class and its base class have a private field of the same name
 */
function readPrivate(object: object, name: string): unknown {
  if (getPrivateMember === null) {
    setFlagsFromString('--allow-natives-syntax');
    getPrivateMember = new Function('object', 'name', 'return %GetPrivateMember(object, name)') as never;
  }
  return getPrivateMember?.(object, name);
}
