import { objectText } from '../../api/encoding/raw-json.js';
import type { KubeObject } from '../../api/object.js';
import type { FieldReaders, FieldValues } from '../../api/selectors/field-selector.js';
import { fieldValues } from '../../api/selectors/field-selector.js';
import { problemOf } from '../../api/unreadable.js';
import { encodeStored, isComplete, markComplete, parseStored } from './codec.js';

/** Start of the stored form of all objects of one type, up to the first field of metadata. */
interface Head {
  readonly apiVersion: string;
  readonly kind: string;
  readonly length: number;
}

const heads = new Map<string, Head>();

function headOf({ apiVersion, kind }: KubeObject): Head {
  const text = JSON.stringify({ apiVersion, kind, metadata: {} }).slice(0, -2);
  let head = heads.get(text);
  if (head === undefined) {
    head = { apiVersion, kind, length: Buffer.byteLength(text) };
    heads.set(text, head);
  }
  return head;
}

/** Whole object; without apiVersion and kind, as in a list that tells them; only its metadata. */
export type Form = 'whole' | 'untyped' | 'metadata';

const STARTS = {
  untyped: '{"metadata":{',
  metadata: '{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":{',
};
/** More than the longest start with the longest `"resourceVersion":"...",`. */
const ADDED_BYTES_MAX = 120;

const [QUOTE, BACKSLASH, OPENING_BRACE, CLOSING_BRACE] = [0x22, 0x5c, 0x7b, 0x7d];

/** Finds the end of an object in valid JSON. @param start offset after its opening brace */
function endOfObject(json: Buffer, start: number): number {
  let at = start;
  for (let depth = 1; depth > 0; at++) {
    const byte = json[at];
    if (byte === OPENING_BRACE) depth++;
    else if (byte === CLOSING_BRACE) depth--;
    else if (byte === QUOTE) {
      for (at++; json[at] !== QUOTE; at++) if (json[at] === BACKSLASH) at++;
    }
  }
  return at;
}

/** Larger objects stay parsed: parsing 1 MB again would hold other requests up for 20 ms. */
const KEPT_BYTES_MIN = 64 * 1024;

/** Encodings of parsed objects. */
const encodings = new WeakMap<KubeObject, EncodedObject>();

/** JSON of an object, without encoding it again if it is as it was stored. */
export function jsonOf(object: KubeObject): string | Buffer {
  return encodings.get(object)?.json ?? objectText(object);
}

/**
 * Version of an object as its JSON, which most readers only pass on. It is parsed when somebody looks into it, and the
 * result is forgotten when nobody holds it any more.
 */
export class EncodedObject {
  /** Stored form: apiVersion, kind and metadata come first, and there is no resourceVersion. */
  readonly value: Buffer;
  readonly revision: number;
  readonly name: string | undefined;
  readonly labels: Readonly<Record<string, string>> | undefined;
  /** Whether it has the defaults of its version. */
  readonly isComplete: boolean;
  /** Set only in the placeholder of an object that cannot be read. */
  readonly problem: string | undefined;
  readonly #head: Head;
  #object: Pick<WeakRef<KubeObject>, 'deref'> | undefined;
  #fields: FieldValues | undefined;
  #readers: FieldReaders | undefined;
  /** Offset after the metadata; 0 until somebody asks for it. */
  #metadataEnd = 0;

  private constructor(
    head: Head,
    value: Buffer,
    revision: number,
    { name, labels, isComplete, problem }: Pick<EncodedObject, 'name' | 'labels' | 'isComplete' | 'problem'>,
    object?: KubeObject,
  ) {
    this.#head = head;
    this.value = value;
    this.revision = revision;
    this.name = name;
    this.labels = labels;
    this.isComplete = isComplete;
    this.problem = problem;
    if (object !== undefined) this.#remember(object);
  }

  /**
   * @param object with its resourceVersion; must not change any more
   * @param value its stored form, where that is known
   */
  static of(object: KubeObject, value: Buffer = encodeStored(object)): EncodedObject {
    const { name, labels, resourceVersion } = object.metadata;
    const kept = { name, labels, isComplete: isComplete(object), problem: problemOf(object) };
    return new EncodedObject(headOf(object), ownCopy(value), Number(resourceVersion), kept, object);
  }

  /** The same with another resourceVersion. */
  at(revision: number): EncodedObject {
    return new EncodedObject(this.#head, this.value, revision, this);
  }

  get apiVersion(): string {
    return this.#head.apiVersion;
  }

  get kind(): string {
    return this.#head.kind;
  }

  /** Shared: must not be changed. */
  get object(): KubeObject {
    const known = this.#object?.deref();
    if (known !== undefined) return known;
    const object = parseStored(this.value);
    object.metadata.resourceVersion = String(this.revision);
    if (this.isComplete) markComplete(object);
    this.#remember(object);
    return object;
  }

  #remember(object: KubeObject): void {
    this.#object = this.value.length < KEPT_BYTES_MIN ? new WeakRef(object) : { deref: () => object };
    encodings.set(object, this);
  }

  /** Values of the selectable fields. Remembered for the last readers, which are usually the only ones. */
  fields(readers: FieldReaders | undefined): FieldValues {
    if (this.#fields === undefined || this.#readers !== readers) {
      this.#fields = fieldValues(this.object, readers);
      this.#readers = readers;
    }
    return this.#fields;
  }

  /** Room that `copyTo` needs. */
  get bytesMax(): number {
    return this.value.length + ADDED_BYTES_MAX;
  }

  /** Writes the JSON with its resourceVersion. @returns offset after it */
  copyTo(target: Buffer, offset: number, form: Form): number {
    const { length } = this.#head;
    const comma = this.value[length] === CLOSING_BRACE ? '' : ',';
    const version = `"resourceVersion":"${this.revision}"${comma}`;
    let at = offset;
    if (form === 'whole') {
      at += this.value.copy(target, at, 0, length);
      at += target.write(version, at, 'latin1');
    } else at += target.write(STARTS[form] + version, at, 'latin1');
    if (form !== 'metadata') return at + this.value.copy(target, at, length);
    if (this.#metadataEnd === 0) this.#metadataEnd = endOfObject(this.value, length);
    at += this.value.copy(target, at, length, this.#metadataEnd);
    return target.writeUInt8(CLOSING_BRACE, at);
  }

  /** JSON of the whole object, with its resourceVersion. */
  get json(): Buffer {
    const json = Buffer.allocUnsafe(this.bytesMax);
    return json.subarray(0, this.copyTo(json, 0, 'whole'));
  }
}

/** Copies bytes out of a larger piece of memory, such as a response of the store, which they would keep. */
function ownCopy(value: Buffer): Buffer {
  if (value.buffer.byteLength === value.length) return value;
  const own = Buffer.allocUnsafeSlow(value.length);
  value.copy(own);
  return own;
}
