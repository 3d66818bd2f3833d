import type { TransformCallback } from 'node:stream';
import { Transform } from 'node:stream';

const LINK =
  /(\s(?:action|background|cite|data|formaction|href|icon|longdesc|manifest|poster|src|usemap)\s*=\s*["']?)(\/(?!\/)[^\s"'>]*)/gi;

/** Puts a prefix before links in HTML that are paths of the server, so that a browser finds them through a proxy. */
export class LinkPrefixer extends Transform {
  readonly #prefix: string;
  /** Begins with the last tag, which may be incomplete. Latin-1 keeps all bytes as they are. */
  #rest = '';

  constructor(prefix = '') {
    super();
    this.#prefix = prefix;
  }

  override _transform(chunk: Buffer, _: string, done: TransformCallback): void {
    const text = this.#rest + chunk.toString('latin1');
    const tag = text.lastIndexOf('<');
    const end = tag < 0 || text.includes('>', tag) ? text.length : tag;
    this.#rest = text.slice(end);
    done(null, this.#changed(text.slice(0, end)));
  }

  override _flush(done: TransformCallback): void {
    done(null, this.#changed(this.#rest));
  }

  #changed(text: string): Buffer {
    const links = text.replace(/<[^>]*>?/g, (tag) =>
      tag.replace(LINK, (whole, before: string, path: string) =>
        path.startsWith(this.#prefix) ? whole : `${before}${this.#prefix}${path}`,
      ),
    );
    return Buffer.from(links, 'latin1');
  }
}
