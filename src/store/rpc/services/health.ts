import type { HealthCheckRequest } from '../../../base/wire/index.js';
import {
  Health,
  HealthCheckRequest as HealthCheckCodec,
  HealthCheckResponse,
  HealthListResponse,
  ServingStatus,
  WireError,
} from '../../../base/wire/index.js';
import type { MemberApi } from '../../server/index.js';
import type { StreamCall, StreamHandlers, UnaryCall } from '../call.js';
import { NO_REQUEST, RPC_STATUS, undecodableInStream } from '../errors.js';
import type { Route } from './route.js';
import { stream, unary } from './route.js';

/** grpc.health.v1.Health. Knows one service, '', which is SERVING as long as the server runs. */
export const healthRoutes: Route[] = [
  unary(Health.Check, check, { access: 'anybody' }),
  stream(Health.Watch, (_member, call) => new HealthWatchCall(call), { access: 'anybody' }),
  unary(Health.List, list, { access: 'anybody' }),
];

const SERVING = HealthCheckResponse.encode({ status: ServingStatus.SERVING });
const SERVICE_UNKNOWN = HealthCheckResponse.encode({ status: ServingStatus.SERVICE_UNKNOWN });

function check(_member: MemberApi, { service }: HealthCheckRequest, call: UnaryCall): void {
  if (service === '') call.reply(SERVING);
  else call.refuse(RPC_STATUS.unknownHealthService);
}

function list(_member: MemberApi, _request: unknown, call: UnaryCall): void {
  call.reply(HealthListResponse.encode({ statuses: [{ key: '', value: { status: ServingStatus.SERVING } }] }));
}

/** Sends the status once. It does not change while the server runs. */
class HealthWatchCall implements StreamHandlers {
  readonly #call: StreamCall;

  constructor(call: StreamCall) {
    this.#call = call;
  }

  onMessage(message: Buffer): void {
    try {
      const { service } = HealthCheckCodec.decode(message);
      this.#call.send(service === '' ? SERVING : SERVICE_UNKNOWN);
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      this.#call.end(undecodableInStream(err.message));
    }
  }

  onHalfClose(): void {
    this.#call.end(NO_REQUEST);
  }

  onDrain(): void {}
  onClose(): void {}
}
