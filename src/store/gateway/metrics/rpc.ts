import { GRPC_CODE_NAMES } from '../../../base/go/grpc-codes.js';
import type { Rpc } from '../../../base/wire/index.js';
import type { CallMetrics, Route } from '../../rpc/index.js';
import type { Labels, Metrics, Sample } from './pulled.js';
import { labelsText } from './pulled.js';

/** Source of the call counters: the router. */
export interface RpcCounts {
  readonly routes: Iterable<Route>;
  callMetrics(route: Route): CallMetrics;
  readonly clientVersions: Readonly<Record<'unary' | 'stream', Iterable<readonly [string, number]>>>;
  /** Number of closed connections by reason. */
  readonly cutOffs: Iterable<readonly [string, number]>;
  readonly limiter: { readonly limitCount: number; readonly refusedCalls: number };
}

/** Calls by service and method, with the names of gRPC's Prometheus library. Every method is listed from the start. */
export function rpcMetrics(metrics: Metrics, counts: RpcCounts, extensive: boolean): void {
  const metricsByRoute = [...counts.routes].map((route) => ({
    callMetrics: counts.callMetrics(route),
    labels: labelsOf(route.rpc),
    carriesCalls: route.kind === 'stream' && route.carriesCalls,
  }));
  const counted = metricsByRoute.filter(({ carriesCalls }) => !carriesCalls);
  // These are most lines of a response.
  const byCode = metricsByRoute.flatMap(({ callMetrics, labels }) =>
    GRPC_CODE_NAMES.map((name, code) => ({ callMetrics, code, labels: labelsText({ grpc_code: name, ...labels }) })),
  );
  const each = (value: (callMetrics: CallMetrics) => number): (() => Sample[]) => {
    return () => metricsByRoute.map(({ callMetrics, labels }) => ({ labels, value: value(callMetrics) }));
  };
  const sum = (value: (callMetrics: CallMetrics) => number): (() => number) => {
    return () => counted.reduce((total, { callMetrics }) => total + value(callMetrics), 0);
  };
  metrics.counters(
    'grpc_server_started_total',
    'Total number of RPCs started on the server.',
    each((callMetrics) => callMetrics.started),
  );
  metrics.counters(
    'grpc_server_msg_received_total',
    'Total number of RPC stream messages received on the server.',
    each((callMetrics) => callMetrics.received),
  );
  metrics.counters(
    'grpc_server_msg_sent_total',
    'Total number of gRPC stream messages sent by the server.',
    each((callMetrics) => callMetrics.sent),
  );
  metrics.counters(
    'grpc_server_handled_total',
    'Total number of RPCs completed on the server, regardless of success or failure.',
    () => byCode.map(({ callMetrics, code, labels }) => ({ labels, value: callMetrics.handled[code] ?? 0 })),
  );
  if (extensive) {
    metrics.histograms(
      'grpc_server_handling_seconds',
      'Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.',
      () =>
        metricsByRoute.flatMap(({ callMetrics, labels }) =>
          callMetrics.times === null ? [] : [[labels, callMetrics.times] as const],
        ),
    );
  }
  metrics.counter(
    'etcd_network_client_grpc_received_bytes_total',
    'The total number of bytes received from grpc clients.',
    sum((callMetrics) => callMetrics.receivedBytes),
  );
  metrics.counter(
    'etcd_network_client_grpc_sent_bytes_total',
    'The total number of bytes sent to grpc clients.',
    sum((callMetrics) => callMetrics.sentBytes),
  );
  metrics.counters(
    'etcd_server_client_requests_total',
    'The total number of client requests per client version.',
    function* () {
      for (const type of ['stream', 'unary'] as const) {
        for (const [version, value] of counts.clientVersions[type]) {
          if (value > 0) yield { labels: { client_api_version: version, type }, value };
        }
      }
    },
  );
  metrics.counters(
    'keel_client_connections_cut_off_total',
    'Connections that were closed because their clients misbehaved, by reason; the log has their addresses.',
    () => [...counts.cutOffs].map(([reason, value]) => ({ labels: { reason }, value })),
  );
  metrics.gauge(
    'keel_client_limits',
    'Users and addresses that have a limit at this member; `keelctl limit list` names them.',
    () => counts.limiter.limitCount,
  );
  metrics.counter(
    'keel_client_limit_refused_calls_total',
    'Requests, watches and streams that were rejected or ended by a limit on their client.',
    () => counts.limiter.refusedCalls,
  );
}

function labelsOf({ service, name, clientStreaming, serverStreaming }: Rpc): Labels {
  return { grpc_method: name, grpc_service: service, grpc_type: typeOf(clientStreaming, serverStreaming) };
}

function typeOf(clientStreaming: boolean, serverStreaming: boolean): string {
  if (clientStreaming) return serverStreaming ? 'bidi_stream' : 'client_stream';
  return serverStreaming ? 'server_stream' : 'unary';
}
