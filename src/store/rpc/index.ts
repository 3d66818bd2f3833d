export {
  type PartListener,
  type PartSink,
  type ResponseOutline,
  StreamCall,
  type StreamHandlers,
  UnaryCall,
} from './call.js';
export { CLIENT_LEFT, Code, OK, SERVER_STATUS, type Status, statusOf } from './errors.js';
export { GRPC_DEFAULTS, type GrpcServerOptions } from './h2/options.js';
export { H2GrpcServer } from './h2/server.js';
export { CallMetrics, ClientVersions } from './interceptors/call-metrics.js';
export { SlowCalls } from './interceptors/slow-calls.js';
export { Router, type RouterOptions } from './router.js';
export type { Reflector } from './services/reflection.js';
export type { RestartFindings } from './services/restart.js';
export type { Route, StreamRoute, UnaryRoute } from './services/route.js';
