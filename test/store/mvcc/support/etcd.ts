import * as grpc from '@grpc/grpc-js';
import type { Codec, WatchCreateRequest } from '../../../../src/base/wire/index.js';
import { WatchKind, WatchRequest, WatchResponse } from '../../../../src/base/wire/index.js';
import { Cluster } from '../../../support/cluster.js';

/** A response, or the text of the error. */
export type Answer<T> = T | string;

/** A real etcd of one member, spoken to in our own codecs. */
export class RealEtcd {
  readonly #cluster: Cluster;
  readonly #client: grpc.Client;

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#client = new grpc.Client(cluster.endpoints[0]!, grpc.credentials.createInsecure());
  }

  static async start(): Promise<RealEtcd> {
    return new RealEtcd(await Cluster.start({ kind: 'etcd', size: 1, flags: ['--unsafe-no-fsync'] }));
  }

  async stop(): Promise<void> {
    this.#client.close();
    await this.#cluster.dispose();
  }

  call<Req, Res>(method: string, request: Codec<Req>, response: Codec<Res>, req: Req): Promise<Answer<Res>> {
    return new Promise((resolve) => {
      this.#client.makeUnaryRequest(`/etcdserverpb.${method}`, raw, raw, request.encode(req as never), (err, body) =>
        resolve(err === null ? response.decode(body as Buffer) : err.details),
      );
    });
  }

  /** The responses of one watcher, until `enough` says so or the time is over. */
  watch(
    create: WatchCreateRequest,
    enough: (responses: WatchResponse[]) => boolean,
    ms: number,
  ): Promise<WatchResponse[]> {
    return new Promise((resolve) => {
      const responses: WatchResponse[] = [];
      const stream = this.#client.makeBidiStreamRequest('/etcdserverpb.Watch/Watch', raw, raw);
      const end = (): void => {
        clearTimeout(timer);
        stream.cancel();
        resolve(responses);
      };
      const timer = setTimeout(end, ms);
      stream.on('error', () => {});
      stream.on('data', (body: Buffer) => {
        responses.push(WatchResponse.decode(body));
        if (enough(responses)) end();
      });
      stream.write(WatchRequest.encode({ kind: WatchKind.CREATE, request: create }));
    });
  }
}

const raw = (body: Buffer): Buffer => body;
