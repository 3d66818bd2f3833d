import { setTimeout as sleep } from 'node:timers/promises';
import type { ProtobufTraceSerializer } from '@opentelemetry/otlp-transformer';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import type { Logger } from '../../util/interfaces/log.js';
import type { Collector } from './collector.js';
import { ExportRefusal } from './export-refusal.js';

/** Bytes of encoded spans that may wait for the collector. Further spans are dropped. */
const QUEUED_BYTES_MAX = 4 << 20;
/** Waiting batches are joined up to this size, so that a distant collector keeps up. Collectors accept 4 MiB by default. */
const REQUEST_BYTES_MAX = 512 << 10;
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 2000;
/** Time for which a member that stops waits for the collector to take the last spans. */
const FLUSH_MS = 1000;
/** An outage lasts at least this long in the log, so that a collector that fails now and then causes few lines. */
const OUTAGE_MS_MIN = 5000;

export interface ExportLimits {
  /** Time for one export with its retries. */
  readonly timeoutMs: number;
  readonly queuedSpansMax: number;
  readonly requestSpansMax: number;
}

/** An encoded ExportTraceServiceRequest. Its only field is repeated, so a concatenation of such messages is one too. */
interface Batch {
  readonly message: Buffer;
  readonly spans: number;
}

/** Holds encoded spans, and exports them in order. Spans are dropped only here, and the log says when that begins and ends. */
export class ExportQueue {
  readonly #collector: Collector;
  readonly #serializer: typeof ProtobufTraceSerializer;
  readonly #limits: ExportLimits;
  readonly #log: Logger;
  #waiting: Batch[] = [];
  #waitingBytes = 0;
  #waitingSpans = 0;
  #draining: Promise<void> | null = null;
  #export: AbortController | null = null;
  #outage: { readonly since: number; dropped: number } | null = null;
  #isClosed = false;

  constructor(collector: Collector, serializer: typeof ProtobufTraceSerializer, limits: ExportLimits, log: Logger) {
    this.#collector = collector;
    this.#serializer = serializer;
    this.#limits = limits;
    this.#log = log;
  }

  add(spans: ReadableSpan[]): void {
    if (this.#waitingBytes >= QUEUED_BYTES_MAX || this.#waitingSpans >= this.#limits.queuedSpansMax) {
      return this.#dropped(spans.length, 'the queue is full');
    }
    const message = Buffer.from(this.#serializer.serializeRequest(spans)!);
    this.#waiting.push({ message, spans: spans.length });
    this.#waitingBytes += message.length;
    this.#waitingSpans += spans.length;
    this.#draining ??= this.#drain();
  }

  /** Sends the last spans, but does not wait long for a collector that is slow. */
  async close(): Promise<void> {
    const timer = setTimeout(() => {
      this.#log.warn('the last spans are lost: the member stops, and the collector has not taken them');
      this.#isClosed = true;
      this.#waiting = [];
      this.#export?.abort();
    }, FLUSH_MS);
    await this.#draining;
    clearTimeout(timer);
    this.#collector.close();
  }

  async #drain(): Promise<void> {
    while (this.#waiting.length > 0) {
      const { message, spans } = this.#takeRequest();
      try {
        const { partialSuccess } = this.#serializer.deserializeResponse(await this.#send(message));
        if (partialSuccess?.rejectedSpans) {
          this.#dropped(partialSuccess.rejectedSpans, partialSuccess.errorMessage || 'the collector has rejected them');
        } else this.#delivered();
      } catch (err) {
        // If all addresses of a name refuse the connection, Node's error has only a code.
        this.#dropped(spans, (err as Error).message || String((err as NodeJS.ErrnoException).code));
      }
    }
    this.#draining = null;
  }

  #takeRequest(): Batch {
    let [count, bytes, spans] = [0, 0, 0];
    for (const batch of this.#waiting) {
      if (count > 0 && (bytes >= REQUEST_BYTES_MAX || spans + batch.spans > this.#limits.requestSpansMax)) break;
      count++;
      bytes += batch.message.length;
      spans += batch.spans;
    }
    this.#waitingBytes -= bytes;
    this.#waitingSpans -= spans;
    return { message: Buffer.concat(this.#waiting.splice(0, count).map(({ message }) => message)), spans };
  }

  /** Retries until the timeout. @returns the response @throws the last error */
  async #send(message: Buffer): Promise<Buffer> {
    const { timeoutMs } = this.#limits;
    const deadline = performance.now() + timeoutMs;
    this.#export = new AbortController();
    const { signal } = this.#export;
    const timer = setTimeout(() => this.#export?.abort(), timeoutMs);
    try {
      for (let backoffMs = RETRY_MS_MIN; ; backoffMs = Math.min(2 * backoffMs, RETRY_MS_MAX)) {
        try {
          return await this.#collector.export(message, deadline - performance.now(), signal);
        } catch (err) {
          if (signal.aborted) throw new Error(`no response within ${timeoutMs} ms`);
          const askedMs = err instanceof ExportRefusal ? err.retryAfterMs : 0;
          if (askedMs === null) throw err;
          const delayMs = Math.min(Math.max(askedMs, backoffMs), timeoutMs);
          await sleep(delayMs, null, { signal }).catch(() => Promise.reject(err));
        }
      }
    } finally {
      clearTimeout(timer);
    }
  }

  #dropped(spans: number, error: string): void {
    if (this.#outage === null && !this.#isClosed) {
      this.#log.warn('spans are dropped until the collector at --distributed-tracing-address takes them', { error });
    }
    this.#outage ??= { since: performance.now(), dropped: 0 };
    this.#outage.dropped += spans;
  }

  #delivered(): void {
    if (this.#outage === null || performance.now() - this.#outage.since < OUTAGE_MS_MIN) return;
    this.#log.info('the collector takes spans again', { 'dropped-spans': this.#outage.dropped });
    this.#outage = null;
  }
}
