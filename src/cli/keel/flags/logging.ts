import { TRACING_DEFAULTS } from '../../../store/embed/start-options.js';
import { group } from './declare.js';

export const MONITORING = group('Profiling and Monitoring', [
  ['enable-pprof', 'bool', 'false', 'Enable profiles at the client URLs + "/debug/pprof/".'],
  ['metrics', 'string', 'basic', "Detail of exported metrics, 'basic' or 'extensive' (with histograms of each rpc)."],
  [
    'listen-metrics-urls',
    'urls',
    '',
    'List of URLs to listen on for /metrics and /health.',
    { option: 'listenMetricsUrls' },
  ],
]);

export const LOGGING = group('Logging', [
  ['logger', 'string', 'zap', "Only 'zap': structured lines."],
  [
    'log-outputs',
    'string',
    'default',
    "'default' or 'stderr', 'stdout', 'systemd/journal', or several of these and file paths, separated by commas.",
  ],
  [
    'log-level',
    'string',
    'info',
    'debug, info, warn, error, panic or fatal. SIGUSR2 switches to debug and back while the member runs.',
  ],
  ['log-format', 'string', 'json', "'json' or 'console'."],
  ['enable-log-rotation', 'bool', 'false', 'Enable log rotation of a single log-outputs file target.'],
  [
    'log-rotation-config-json',
    'string',
    '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    'Log rotation: maxsize (MB), maxage (days, 0: no limit), maxbackups (0: no limit), localtime, compress (gzip).',
  ],
  [
    'warning-unary-request-duration',
    'duration',
    { option: 'warningUnaryMs' },
    'Log a warning if a unary request takes longer than this.',
  ],
]);

export const TRACING_FLAGS = group('Distributed tracing', [
  ['enable-distributed-tracing', 'bool', 'false', 'Send spans of requests to an OpenTelemetry collector.'],
  [
    'distributed-tracing-address',
    'string',
    TRACING_DEFAULTS.address,
    'Address of the collector, which takes OTLP over gRPC: host:port, https://host:port or unix:///path.',
  ],
  [
    'distributed-tracing-service-name',
    'string',
    TRACING_DEFAULTS.serviceName,
    'Service name, the same across all members.',
  ],
  ['distributed-tracing-instance-id', 'string', '', 'Instance id, unique for each member.'],
  [
    'distributed-tracing-sampling-rate',
    'int',
    '0',
    "Requests to sample per million. A request with a trace context follows its client's sampling decision instead.",
  ],
]);
