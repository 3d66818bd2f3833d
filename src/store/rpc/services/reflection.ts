import { define } from '../../../base/wire/codec.js';
import type { StreamCall, StreamHandlers } from '../call.js';
import { Code, OK, undecodableInStream } from '../errors.js';
import type { Route } from './route.js';
import { stream } from './route.js';

/** Answers an encoded ServerReflectionRequest. @throws Error if it cannot be decoded */
export type Reflector = (request: Buffer) => Buffer;

/** gRPC server reflection, v1 and v1alpha. @param load is called for each call, and may cache its result */
export function reflectionRoutes(load: () => Promise<Reflector>): Route[] {
  return ['grpc.reflection.v1', 'grpc.reflection.v1alpha'].map((pkg) => {
    const [service, name] = [`${pkg}.ServerReflection`, 'ServerReflectionInfo'];
    // The messages have no fields here, since `Reflector` alone reads and writes them.
    const [request, response] = ['Request', 'Response'].map((kind) => define(`${service}${kind}`, {}));
    const rpc = { service, name, path: `/${service}/${name}`, clientStreaming: true, serverStreaming: true };
    return stream(
      { ...rpc, request: request!, response: response!, gateway: [] },
      (_member, call) => new ReflectionCall(call, load()),
      { access: 'anybody', onLearner: true },
    );
  });
}

class ReflectionCall implements StreamHandlers {
  readonly #call: StreamCall;
  readonly #reflect: Promise<Reflector | null>;

  constructor(call: StreamCall, loading: Promise<Reflector>) {
    this.#call = call;
    this.#reflect = loading.catch((err: Error) => {
      call.end({ code: Code.UNIMPLEMENTED, message: `keel: reflection is not available: ${err.message}` });
      return null;
    });
  }

  onMessage(message: Buffer): void {
    void this.#reflect.then((reflect) => {
      try {
        if (reflect !== null && this.#call.send(reflect(message))) this.#call.read();
      } catch (err) {
        this.#call.end(undecodableInStream((err as Error).message));
      }
    });
  }

  onHalfClose(): void {
    this.#call.end(OK);
  }

  onDrain(): void {
    this.#call.read();
  }

  onClose(): void {}
}
