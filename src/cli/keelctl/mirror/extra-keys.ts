import { quote } from '../../../base/go/quote.js';
import { RESERVED_PREFIX } from '../../../base/store/quota-rules.js';
import { TextSet } from '../../../base/util/collections/text-map.js';
import type { KeelClient } from '../../../client/index.js';
import { errorText } from '../../common/context.js';

const PAGE_KEYS = 1000;
const NAMED_KEYS_MAX = 10;

/**
 * Finds the keys that only the destination of a mirror has, such as those deleted at the source while no mirror ran. They
 * are never deleted, since another program may own them.
 */
export class ExtraKeys {
  readonly #destination: KeelClient;
  readonly #named: string[] = [];
  #count = 0;
  #failure: string | null = null;

  constructor(destination: KeelClient) {
    this.#destination = destination;
  }

  /**
   * Searches one range of the destination. A failure does not stop the mirror, whose user may have the right to write alone.
   * @param copied the source's keys in this range, under their names at the destination
   */
  async search(start: Buffer, rangeEnd: Buffer, copied: readonly Buffer[]): Promise<void> {
    if (this.#failure !== null) return;
    const expected = new TextSet(copied.map((key) => key.toString('latin1')));
    const options = { rangeEnd, keysOnly: true, limit: PAGE_KEYS, timeoutMs: 0 };
    try {
      for (let from = start; ; ) {
        const { kvs, more } = await this.#destination.get(from, options);
        for (const { key } of kvs) {
          const name = key.toString('latin1');
          if (!expected.has(name) && !name.startsWith(RESERVED_PREFIX)) this.#note(key);
        }
        if (!more) return;
        from = Buffer.concat([kvs.at(-1)!.key, Buffer.alloc(1)]);
      }
    } catch (err) {
      this.#failure = errorText(err);
    }
  }

  /** The text for stderr; empty if the destination has no such keys. */
  get warning(): string {
    if (this.#failure !== null) {
      return `Warning: the destination could not be searched for keys that the source lacks (${this.#failure})\n`;
    }
    if (this.#count === 0) return '';
    const keys = this.#count === 1 ? '1 key' : `${this.#count} keys`;
    const list = [...this.#named, ...(this.#count > NAMED_KEYS_MAX ? ['...'] : [])].join(', ');
    return `Warning: the destination has ${keys} that the source lacks, which make-mirror does not delete: ${list}\n`;
  }

  #note(key: Buffer): void {
    if (++this.#count <= NAMED_KEYS_MAX) this.#named.push(quote(key));
  }
}
