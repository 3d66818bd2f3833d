import type { OtlpTracer } from '../../base/env/tracing/otlp-tracer.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import { ConfigError } from '../server/index.js';
import type { StartOptions } from './start-options.js';
import { TRACING_DEFAULTS } from './start-options.js';

/** @returns null if tracing is off @throws ConfigError */
export async function openTracer({ distributedTracing }: StartOptions, log: Logger): Promise<OtlpTracer | null> {
  if (distributedTracing === undefined) return null;
  const { OtlpTracer, SAMPLING_RATE_MAX } = await import('../../base/env/tracing/otlp-tracer.js');
  const settings = { ...TRACING_DEFAULTS, ...distributedTracing };
  const { address, serviceName, instanceId, samplingRate } = settings;
  if (samplingRate < 0 || samplingRate > SAMPLING_RATE_MAX) {
    const want = samplingRate < 0 ? 'positive' : `less than ${SAMPLING_RATE_MAX}`;
    throw new ConfigError(`distributed tracing configuration is not valid: (tracing sampling rate must be ${want})`);
  }
  const tracer = await OtlpTracer.open(settings, log).catch((err: Error) => {
    throw new ConfigError(err.message);
  });
  if (tracer === null) return null;
  log.info('distributed tracing setup enabled', {
    caller: 'store/embed/tracing.ts',
    address,
    'service-name': serviceName,
    'service-instance-id': instanceId,
    'sampling-rate': samplingRate,
  });
  return tracer;
}
