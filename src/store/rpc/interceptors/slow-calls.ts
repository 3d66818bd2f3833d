import type { Clock } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { Sampler } from '../../../base/util/time/sampler.js';
import type { Rpc } from '../../../base/wire/index.js';
import { describeRequest } from '../../../base/wire/index.js';
import type { Phases } from '../../server/index.js';

interface TimedCall {
  readonly phases: Phases;
  readonly request: Buffer;
  readonly remote?: string | undefined;
}

/**
 * Logs unary calls that take longer than --warning-unary-request-duration, with etcd's text and with their phases. At the level debug,
 * it logs quick calls too.
 */
export class SlowCalls {
  readonly #warningMs: number;
  readonly #log: Logger;
  readonly #clock: Pick<Clock, 'wall'>;
  /** Each log level has its own sampler, so that a flood of quick calls does not hide a slow call. */
  readonly #samplers = { warn: new Sampler(), debug: new Sampler() };

  constructor(warningMs: number, log: Logger, clock: Pick<Clock, 'wall'>) {
    this.#warningMs = warningMs;
    this.#log = log.with({ caller: 'store/rpc/interceptors/slow-calls.ts' });
    this.#clock = clock;
  }

  /** The times are ms on the monotonic clock. @param bytes size of the response */
  note(rpc: Rpc, call: TimedCall, startedAt: number, endedAt: number, bytes: number): void {
    const took = endedAt - startedAt;
    const level = took > this.#warningMs ? 'warn' : 'debug';
    if (!this.#log.enabled(level)) return;
    const wall = this.#clock.wall();
    if (!this.#samplers[level].take(wall)) return;
    const { request, remote = '', phases } = call;
    this.#log[level]('request stats', {
      'start time': new Date(wall - took).toISOString(),
      'time spent': durationOf(took),
      ...Object.fromEntries(phases.until(endedAt).map(({ name, start, end }) => [name, durationOf(end - start)])),
      remote,
      'response type': rpc.path,
      'request size': request.length,
      'response size': bytes,
      'request content': contentOf(rpc, request),
    });
  }
}

function durationOf(ms: number): string {
  return `${ms.toFixed(3)}ms`;
}

/** Describes the request without its values. Decoding it a second time is acceptable, since few calls are logged. */
function contentOf(rpc: Rpc, request: Buffer): string {
  try {
    return describeRequest(rpc.request.decode(request));
  } catch {
    return '';
  }
}
