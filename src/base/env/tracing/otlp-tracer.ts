/** Sends spans to a collector with OpenTelemetry's SDK. Nothing is registered globally, since a program that embeds a member may trace too. */
import type * as Api from '@opentelemetry/api';
import type * as Core from '@opentelemetry/core';
import type * as Otlp from '@opentelemetry/otlp-transformer';
import type * as Resources from '@opentelemetry/resources';
import type * as Sdk from '@opentelemetry/sdk-trace';
import { KEEL_VERSION } from '../../release/versions.js';
import type { Span, SpanAttributes, Tracer } from '../../util/interfaces/env.js';
import type { Logger } from '../../util/interfaces/log.js';
import { withoutCredentials } from '../../util/text/redact.js';
import { loadOptional } from '../optional.js';
import { credentialsOf } from '../tls/trust.js';
import { Collector } from './collector.js';
import { parseCollectorAddress, proxyOf } from './collector-address.js';
import { ExportQueue } from './export-queue.js';
import { OtelVariables } from './variables.js';

export interface TracingSettings {
  readonly address: string;
  readonly serviceName: string;
  readonly instanceId: string;
  /** Of a million calls without a trace context, this many are sampled. */
  readonly samplingRate: number;
}

export const SAMPLING_RATE_MAX = 1_000_000;
/** A batch is encoded on the main thread, so a small one delays calls less. */
const BATCH_SPANS_MAX = 128;

const PACKAGES = {
  api: '@opentelemetry/api',
  core: '@opentelemetry/core',
  otlp: '@opentelemetry/otlp-transformer',
  resources: '@opentelemetry/resources',
  sdk: '@opentelemetry/sdk-trace',
};

interface Packages {
  readonly api: typeof Api;
  readonly core: typeof Core;
  readonly otlp: typeof Otlp;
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
  readonly #valueLengthMax: number;

  /**
   * Does not connect yet.
   * @returns null, after a warning, if the address or the files for TLS cannot be used
   * @throws Error for a missing package
   */
  static async open(settings: TracingSettings, logger: Logger, env = process.env): Promise<OtlpTracer | null> {
    const packages: Record<string, unknown> = {};
    for (const [field, name] of Object.entries(PACKAGES))
      packages[field] = await loadOptional(name, '--enable-distributed-tracing', Object.values(PACKAGES));
    const log = logger.with({
      caller: 'base/env/tracing/otlp-tracer.ts',
      address: withoutCredentials(settings.address),
    });
    const variables = new OtelVariables(env, log);
    let collector: Collector;
    try {
      const address = parseCollectorAddress(settings.address);
      const files = variables.tls() ?? (address.isSecure ? {} : null);
      variables.warnOfOverridden(files !== null);
      collector = new Collector({
        address,
        proxy: proxyOf(address, env, (text) => log.warn(text)),
        tls: files && credentialsOf(files, true),
        headers: variables.headers(),
        usesGzip: variables.usesGzip(),
      });
    } catch (err) {
      log.warn('tracing is off, and no spans are sent; correct the setting and restart', {
        error: (err as Error).message,
      });
      return null;
    }
    const loaded = packages as unknown as Packages;
    return new OtlpTracer(loaded, settings, variables, processorOf(loaded, collector, variables, log));
  }

  private constructor(
    packages: Packages,
    settings: TracingSettings,
    variables: OtelVariables,
    batches: Sdk.SpanProcessor,
  ) {
    const { core, resources, sdk } = packages;
    const { serviceName, instanceId, samplingRate } = settings;
    const named = { 'service.name': serviceName, ...(instanceId !== '' && { 'service.instance.id': instanceId }) };
    this.#packages = packages;
    this.#valueLengthMax =
      variables.limit('OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT', 'OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT') ?? Infinity;
    this.#provider = new sdk.TracerProvider({
      resource: resources.resourceFromAttributes({ ...variables.resourceAttributes(), ...named }),
      spanLimits: {
        attributeCountLimit: variables.limit('OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT', 'OTEL_ATTRIBUTE_COUNT_LIMIT') ?? 128,
        eventCountLimit: variables.limit('OTEL_SPAN_EVENT_COUNT_LIMIT') ?? 128,
      },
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
        for (const [name, value] of Object.entries(attributes))
          span.setAttribute(name, attributeOf(value, this.#valueLengthMax));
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
    return this.#provider.shutdown();
  }
}

/** The SDK's processor would drop spans silently. So it only forms batches, and `ExportQueue` takes each at once and bounds the memory. */
function processorOf(
  { core, otlp, sdk }: Packages,
  collector: Collector,
  variables: OtelVariables,
  log: Logger,
): Sdk.SpanProcessor {
  const limits = {
    timeoutMs: variables.exportTimeoutMs(),
    queuedSpansMax: variables.positive('OTEL_BSP_MAX_QUEUE_SIZE') ?? Infinity,
    requestSpansMax: variables.positive('OTEL_BSP_MAX_EXPORT_BATCH_SIZE') ?? Infinity,
  };
  const queue = new ExportQueue(collector, otlp.ProtobufTraceSerializer, limits, log);
  return new sdk.BatchSpanProcessor({
    exporter: {
      export(spans, done) {
        queue.add(spans);
        done({ code: core.ExportResultCode.SUCCESS });
      },
      shutdown: () => queue.close(),
    },
    maxQueueSize: Infinity,
    maxExportBatchSize: Math.min(BATCH_SPANS_MAX, limits.requestSpansMax, limits.queuedSpansMax),
    scheduledDelayMillis: variables.positive('OTEL_BSP_SCHEDULE_DELAY') ?? 5000,
  });
}

/** Returns the time of day at which the monotonic clock was 0. `timeOrigin` is finer than `Date`, but misses steps of the system's clock. */
function clockOrigin(): number {
  const byDate = Date.now() - performance.now();
  return Math.abs(byDate - performance.timeOrigin) < 2 ? performance.timeOrigin : byDate;
}

/** The SDK has no 64-bit integers. One that a number would round, such as most ids of leases, is sent as its decimal digits. */
function attributeOf(value: SpanAttributes[string], lengthMax: number): Api.AttributeValue {
  // The SDK's own limit would split a surrogate pair, and would take 0 for no limit.
  if (typeof value === 'string' && value.length > lengthMax) return [...value].slice(0, lengthMax).join('');
  if (typeof value !== 'bigint') return value;
  return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
}
