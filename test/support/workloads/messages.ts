/** Reads the protobuf fields of messages without making an object for each key, which would cost more than the servers spend. */

const LENGTH_DELIMITED = 2;

/** A cursor over the fields of a message. etcd's responses have only varints and length-delimited fields. */
export class Fields {
  id = 0;
  /** The value of a varint. It is exact up to 2^53. */
  number = 0;
  /** Where the field begins with its tag, where its content begins, and where it ends. */
  tagAt = 0;
  contentAt = 0;
  end: number;
  readonly #bytes: Buffer;
  readonly #limit: number;

  constructor(bytes: Buffer, from = 0, limit = bytes.length) {
    this.#bytes = bytes;
    this.end = from;
    this.#limit = limit;
  }

  /** Moves to the next field. @returns false at the end of the message */
  next(): boolean {
    if (this.end >= this.#limit) return false;
    this.tagAt = this.end;
    const tag = this.#varint();
    this.id = tag >> 3;
    this.contentAt = this.end;
    this.number = this.#varint();
    if ((tag & 7) !== LENGTH_DELIMITED) return true;
    this.contentAt = this.end;
    this.end += this.number;
    return true;
  }

  /** Moves to the next field with this id. @returns whether there is one */
  find(id: number): boolean {
    while (this.next()) if (this.id === id) return true;
    return false;
  }

  /** Returns the value of the next varint with this id, or 0. */
  numberOf(id: number): number {
    return this.find(id) ? this.number : 0;
  }

  /** Returns a cursor over the message that the current field holds. */
  inner(): Fields {
    return new Fields(this.#bytes, this.contentAt, this.end);
  }

  /** Returns the content of the current field, up to `end`. */
  content(end = this.end): Buffer {
    return this.#bytes.subarray(this.contentAt, end);
  }

  #varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes[this.end++] ?? 0;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }
}
