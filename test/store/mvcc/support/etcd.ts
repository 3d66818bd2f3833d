import type { Codec, WatchCreateRequest } from '../../../../src/base/wire/index.js';
import { WatchKind, WatchRequest, WatchResponse } from '../../../../src/base/wire/index.js';
import { methodOf } from '../../../support/clients/etcd-proto.js';
import { RawClient } from '../../../support/clients/raw-client.js';
import { Cluster } from '../../../support/servers/cluster.js';

/** A response, or the text of the error. */
export type Answer<T> = T | string;

/** A real etcd of one member, spoken to in our own codecs. */
export class RealEtcd {
  readonly #cluster: Cluster;
  readonly #client: RawClient;

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#client = new RawClient(cluster.endpoints[0]!);
  }

  static async start(): Promise<RealEtcd> {
    return new RealEtcd(await Cluster.start({ kind: 'etcd', size: 1, flags: ['--unsafe-no-fsync'] }));
  }

  async stop(): Promise<void> {
    this.#client.close();
    await this.#cluster.dispose();
  }

  async call<Req, Res>(method: string, request: Codec<Req>, response: Codec<Res>, req: Req): Promise<Answer<Res>> {
    const { code, message, messages } = await this.#client.send(methodOf(method), request.encode(req as never));
    return code === 0 ? response.decode(messages[0]!) : message;
  }

  /** The responses of one watcher, until `enough` says so or the time is over. */
  watch(
    create: WatchCreateRequest,
    enough: (responses: WatchResponse[]) => boolean,
    ms: number,
  ): Promise<WatchResponse[]> {
    return new Promise((resolve) => {
      const responses: WatchResponse[] = [];
      const end = (): void => {
        clearTimeout(timer);
        stream.close();
        resolve(responses);
      };
      const timer = setTimeout(end, ms);
      const stream = this.#client.open('/etcdserverpb.Watch/Watch', (body) => {
        responses.push(WatchResponse.decode(body));
        if (enough(responses)) end();
      });
      stream.send(WatchRequest.encode({ kind: WatchKind.CREATE, request: create }));
    });
  }
}
