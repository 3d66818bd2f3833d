/** Sends spans to a collector with OpenTelemetry's SDK. Nothing is registered globally, since a program that embeds a member may trace too. */
import type * as Api from '@opentelemetry/api';
import type * as Core from '@opentelemetry/core';
import type * as Otlp from '@opentelemetry/exporter-trace-otlp-grpc';
import type * as Grpc from '@opentelemetry/otlp-grpc-exporter-base';
import type * as Resources from '@opentelemetry/resources';
import type * as Sdk from '@opentelemetry/sdk-trace';
import { KEEL_VERSION } from '../release/versions.js';
import type { Span, SpanAttributes, Tracer } from '../util/interfaces/env.js';
import type { Logger } from '../util/interfaces/log.js';
import { loadOptional } from './optional.js';

export interface TracingSettings {
  readonly address: string;
  readonly serviceName: string;
  readonly instanceId: string;
  /** Of a million calls without a trace context, this many are sampled. */
  readonly samplingRate: number;
}

export const SAMPLING_RATE_MAX = 1_000_000;
/** Spans that may wait for the collector. Further ones are dropped. */
const QUEUED_SPANS_MAX = 2048;
/** A batch is encoded on the main thread, so a small one delays calls less. */
const BATCH_SPANS_MAX = 128;
const EXPORT_TIMEOUT_MS = 5000;
/** Time for which a member that stops waits for the collector to take the last spans. */
const FLUSH_MS = 1000;

const PACKAGES = {
  api: '@opentelemetry/api',
  core: '@opentelemetry/core',
  otlp: '@opentelemetry/exporter-trace-otlp-grpc',
  grpc: '@opentelemetry/otlp-grpc-exporter-base',
  resources: '@opentelemetry/resources',
  sdk: '@opentelemetry/sdk-trace',
};

interface Packages {
  readonly api: typeof Api;
  readonly core: typeof Core;
  readonly otlp: typeof Otlp;
  readonly grpc: typeof Grpc;
  readonly resources: typeof Resources;
  readonly sdk: typeof Sdk;
}

type Metadata = (name: string) => string | undefined;

const FROM_METADATA: Api.TextMapGetter<Metadata> = { get: (metadata, name) => metadata(name), keys: () => [] };

export class OtlpTracer implements Tracer {
  readonly #packages: Packages;
  readonly #provider: Sdk.TracerProvider;
  readonly #tracer: Api.Tracer;
  readonly #propagator: Api.TextMapPropagator<Metadata>;

  /** Does not connect yet. @throws Error for a missing package, or for an address that is none */
  static async open(settings: TracingSettings, log: Logger): Promise<OtlpTracer> {
    const packages: Record<string, unknown> = {};
    for (const [field, name] of Object.entries(PACKAGES))
      packages[field] = await loadOptional(name, '--enable-distributed-tracing', Object.values(PACKAGES));
    return new OtlpTracer(packages as unknown as Packages, settings, log.with({ caller: 'base/env/otlp-tracer.ts' }));
  }

  private constructor(packages: Packages, settings: TracingSettings, log: Logger) {
    const { core, resources, sdk } = packages;
    const { address, serviceName, instanceId, samplingRate } = settings;
    const named = { 'service.name': serviceName, ...(instanceId !== '' && { 'service.instance.id': instanceId }) };
    const fromVariables = resources.detectResources({ detectors: [resources.envDetector] });
    const batches = new sdk.BatchSpanProcessor({
      exporter: exporterOf(packages, address, log),
      maxQueueSize: QUEUED_SPANS_MAX,
      maxExportBatchSize: BATCH_SPANS_MAX,
    });
    this.#packages = packages;
    this.#provider = new sdk.TracerProvider({
      resource: fromVariables.merge(resources.resourceFromAttributes(named)),
      sampler: new sdk.ParentBasedSampler({ root: new sdk.TraceIdRatioBasedSampler(samplingRate / SAMPLING_RATE_MAX) }),
      spanProcessors: [batches],
    });
    this.#tracer = this.#provider.getTracer('keel', KEEL_VERSION);
    this.#propagator = new core.W3CTraceContextPropagator();
  }

  startCall(name: string, metadata: Metadata, at: number): Span | null {
    const { api } = this.#packages;
    const caller = this.#propagator.extract(api.ROOT_CONTEXT, metadata, FROM_METADATA);
    const origin = clockOrigin();
    const span = this.#tracer.startSpan(name, { kind: api.SpanKind.SERVER, startTime: origin + at }, caller);
    return span.isRecording() ? this.#wrap(span, origin) : null;
  }

  #wrap(span: Api.Span, origin: number): Span {
    const { api } = this.#packages;
    return {
      startChild: (name, at) => {
        const parent = api.trace.setSpan(api.ROOT_CONTEXT, span);
        return this.#wrap(this.#tracer.startSpan(name, { startTime: origin + at }, parent), origin);
      },
      set: (attributes) => {
        for (const [name, value] of Object.entries(attributes)) span.setAttribute(name, attributeOf(value));
      },
      addEvent: (name, at) => void span.addEvent(name, origin + at),
      end: (at, error) => {
        if (error !== undefined) span.setStatus({ code: api.SpanStatusCode.ERROR, message: error });
        span.end(origin + at);
      },
    };
  }

  /** Sends the last spans, but does not wait long for a collector that is slow. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, FLUSH_MS);
      const closed = (): void => {
        clearTimeout(timer);
        resolve();
      };
      this.#provider.shutdown().then(closed, closed);
    });
  }
}

/** Makes an exporter that logs the beginning and the end of an outage. It speaks gRPC without TLS, as etcd's does. */
function exporterOf({ core, grpc, otlp }: Packages, address: string, log: Logger): Sdk.SpanExporter {
  const exporter = new otlp.OTLPTraceExporter({
    url: urlOf(address),
    credentials: grpc.createInsecureCredentials(),
    timeoutMillis: EXPORT_TIMEOUT_MS,
  });
  let wasFailing = false;
  return {
    export: (spans, done) =>
      exporter.export(spans, ({ code, error }) => {
        const isFailing = code !== core.ExportResultCode.SUCCESS;
        if (isFailing && !wasFailing) {
          const message = 'spans are dropped until the collector at --distributed-tracing-address takes them';
          log.warn(message, { address, error: error?.message ?? '' });
        }
        if (wasFailing && !isFailing) log.info('the collector takes spans again', { address });
        wasFailing = isFailing;
        // The SDK would pass a failure to the global handler of errors, and would then not close the connection at a stop.
        done({ code: core.ExportResultCode.SUCCESS });
      }),
    shutdown: () => exporter.shutdown(),
  };
}

/** Converts an address as gRPC for Go takes it: `host:port`, `:port`, `dns:///host:port` or `unix:///path`. */
function urlOf(address: string): string {
  const target = address.replace(/^(dns|passthrough):\/\/\//, '').replace(/^:/, 'localhost:');
  const url = target.includes('://') ? target : `https://${target}`;
  if (URL.canParse(url)) return url;
  throw new Error(`--distributed-tracing-address=${address}: want host:port or unix:///path`);
}

/** Returns the time of day at which the monotonic clock was 0. `timeOrigin` is finer than `Date`, but misses steps of the system's clock. */
function clockOrigin(): number {
  const byDate = Date.now() - performance.now();
  return Math.abs(byDate - performance.timeOrigin) < 2 ? performance.timeOrigin : byDate;
}

/** The SDK has no 64-bit integers. One that a number would round, such as most ids of leases, is sent as its decimal digits. */
function attributeOf(value: SpanAttributes[string]): Api.AttributeValue {
  if (typeof value !== 'bigint') return value;
  return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
}
