/** /openapi/v3: schemas of all served kinds, one document per group and version; /openapi/v2: the same in one. */

import type { KubeDocument } from '../../../api/discovery/document.js';
import { documentOf, jsonDocument } from '../../../api/discovery/document.js';
import { OpenApi } from '../../../api/discovery/openapi.js';
import { addToV2 } from '../../../api/discovery/openapi-v2.js';
import { encodeV2 } from '../../../api/discovery/openapi-v2-protobuf.js';
import { parseWhole } from '../../../api/encoding/whole-json.js';
import type { JsonObject } from '../../../api/object.js';
import { yieldIfBusy } from '../../../util/turn.js';
import type { Kinds } from '../../kinds/kind.js';
import type { Exchange } from '../exchange.js';
import { JSON_TYPE } from '../negotiation.js';
import type { RemoteVersions } from './discovery.js';
import { respondDocument } from './document-page.js';
import { KUBERNETES_VERSION } from './version.js';

/**
 * Media type with which clients ask for version 2 in protobuf. The response names it without the `@`, which a media type
 * may not contain.
 */
const V2_ASKED = 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf';
const V2_SENT = 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf';

export class OpenApiPages {
  readonly #kinds: Kinds;
  readonly #remotes: RemoteVersions;
  readonly #documents = new OpenApi(KUBERNETES_VERSION.gitVersion);
  /** Documents of version 2 by media type, since few clients ask for them. */
  readonly #v2 = new Map<string, Promise<KubeDocument>>();
  #generation = -1;

  constructor(kinds: Kinds, remotes: RemoteVersions) {
    this.#kinds = kinds;
    this.#remotes = remotes;
  }

  /** @returns false if there is no such document */
  async handle(exchange: Exchange, path: string): Promise<boolean> {
    if (this.#generation !== this.#kinds.generation) {
      this.#generation = this.#kinds.generation;
      this.#documents.serve(this.#kinds.all());
      this.#v2.clear();
    }
    if (path === '/openapi/v2') {
      const type = exchange.accept?.includes(V2_ASKED) === true ? V2_SENT : JSON_TYPE;
      return respondDocument(exchange, await this.#versionTwo(type), type);
    }
    if (path === '/openapi/v3') return respondDocument(exchange, this.#documents.index(this.#remote()), JSON_TYPE);
    if (!path.startsWith('/openapi/v3/')) return false;
    const document = this.#documents.document(path.slice('/openapi/v3/'.length));
    return respondDocument(exchange, document, JSON_TYPE);
  }

  /** URLs of the documents of aggregated servers. */
  #remote(): Record<string, string> {
    const found = this.#remotes.list().filter(({ openapi }) => openapi !== undefined);
    return Object.fromEntries(found.map(({ group, version, openapi }) => [`apis/${group}/${version}`, openapi!]));
  }

  #versionTwo(type: string): Promise<KubeDocument> {
    let document = this.#v2.get(type);
    if (document === undefined) {
      document = this.#makeV2(type);
      this.#v2.set(type, document);
    }
    return document;
  }

  async #makeV2(type: string): Promise<KubeDocument> {
    const info = { title: 'Kubernetes', version: KUBERNETES_VERSION.gitVersion };
    const whole = { swagger: '2.0', info, paths: {}, definitions: {} };
    for (const { body } of this.#documents.documents()) {
      addToV2(whole, parseWhole(body.toString()) as JsonObject);
      await yieldIfBusy();
    }
    return type === JSON_TYPE ? jsonDocument(whole) : documentOf(encodeV2(whole));
  }
}
