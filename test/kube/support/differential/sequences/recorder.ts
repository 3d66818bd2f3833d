/** One webhook server for both API servers. It records every review, and answers as the path of its URL says. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { makeCertificate } from '../../../../../src/base/pki/certificate.js';
import type { Loose } from '../../../../../src/kube/api/object.js';

const patching = (...operations: object[]) => ({
  allowed: true,
  patchType: 'JSONPatch',
  patch: Buffer.from(JSON.stringify(operations)).toString('base64'),
});
const ALLOWED = { allowed: true };

/** What a webhook answers. The labels `state: refused` and `state: protected` come from the drawn writes. */
const BEHAVIOURS = {
  allow: () => ALLOWED,
  warn: () => ({ allowed: true, warnings: ['the webhook warns'] }),
  guard({ object, oldObject }: Loose) {
    const state = (object ?? oldObject).metadata?.labels?.state;
    return { allowed: state !== (object ? 'refused' : 'protected'), status: { message: 'the webhook refuses' } };
  },
  annotate: ({ object }: Loose) =>
    object?.metadata && object.kind !== 'Scale'
      ? patching({ op: 'add', path: '/metadata/annotations', value: { mutated: 'yes' } })
      : ALLOWED,
  /** Changes the spec and the status, of which a request may write only one. */
  overreach: ({ object }: Loose) =>
    ['Deployment', 'Widget'].includes(object?.kind)
      ? patching(
          { op: 'add', path: '/spec/replicas', value: 7 },
          { op: 'add', path: '/status', value: { replicas: 7 } },
        )
      : ALLOWED,
};

export type Behaviour = keyof typeof BEHAVIOURS;

export interface Recorded {
  /** Name of the webhook that was called. */
  readonly hook: string;
  readonly review: Loose;
}

export class Recorder {
  readonly #ca = makeCertificate({ commonName: 'recorder', isCa: true });
  readonly #server = createServer(makeCertificate({ commonName: 'hook', hosts: ['127.0.0.1'], issuer: this.#ca }));
  readonly #records = new Map<string, Recorded[]>();

  async start(): Promise<this> {
    // The API servers would see a connection that is closed just as they use it as a failed call.
    this.#server.keepAliveTimeout = 0;
    this.#server.on('request', async (request, response) => {
      const [, owner = '', hook = '', behaviour] = request.url!.split(/[/?]/);
      const { request: review, ...type } = JSON.parse(Buffer.concat(await request.toArray()).toString());
      this.#records.set(owner, [...(this.#records.get(owner) ?? []), { hook, review }]);
      response.setHeader('content-type', 'application/json');
      const answer = { uid: review.uid, ...BEHAVIOURS[behaviour as Behaviour](review) };
      response.end(JSON.stringify({ ...type, response: answer }));
    });
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return this;
  }

  /** @param owner one sequence on one server, under which its reviews are kept */
  clientConfig(owner: string, hook: string, behaviour: Behaviour) {
    const url = `https://127.0.0.1:${(this.#server.address() as AddressInfo).port}/${owner}/${hook}/${behaviour}`;
    return { url, caBundle: Buffer.from(this.#ca.cert).toString('base64') };
  }

  /** Returns the reviews since the last call. */
  take(owner: string): Recorded[] {
    const records = this.#records.get(owner) ?? [];
    this.#records.delete(owner);
    return records;
  }
}
