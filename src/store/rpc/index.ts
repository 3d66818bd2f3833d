export {
  type PartListener,
  type PartSink,
  type ResponseOutline,
  StreamCall,
  type StreamHandlers,
  UnaryCall,
} from './call.js';
export { CallMetrics, ClientVersions } from './call-metrics.js';
export { CLIENT_LEFT, Code, OK, SERVER_STATUS, type Status, statusOf } from './errors.js';
export { H2GrpcServer } from './h2/server.js';
export { GRPC_DEFAULTS, type GrpcServerOptions } from './options.js';
export type { Reflector } from './reflection.js';
export type { Route, StreamRoute, UnaryRoute } from './route.js';
export { Router, type RouterOptions } from './router.js';
export { SlowCalls } from './slow-calls.js';
