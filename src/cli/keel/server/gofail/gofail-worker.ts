import type * as Http from 'node:http';
import type * as Threads from 'node:worker_threads';

/** An HTTP request for the main thread, which has the failpoints. */
export interface GofailRequest {
  readonly id: number;
  readonly method: string;
  readonly path: string;
  readonly body: string;
}

export interface GofailResponse {
  readonly id: number;
  readonly status: number;
  readonly headers: readonly (readonly [string, string])[];
  readonly body: string;
}

/** First message of the worker: its address, or the error. */
export interface GofailListening {
  readonly address: string | null;
  readonly error: string | null;
}

export interface GofailWorkerData {
  readonly channel: Threads.MessagePort;
  readonly host: string;
  readonly port: number;
  /** Counters that wake main: see REQUESTS and RESPONSES. */
  readonly signals: Int32Array;
}

/** Index in `signals`: requests passed to main. */
export const REQUESTS = 0;
/** Index in `signals`: responses written to the socket. */
export const RESPONSES = 1;

/**
 * Program of the thread that serves GOFAIL_HTTP. A sleeping failpoint blocks the main thread, but must still be listed and
 * deleted. The thread only passes requests on. Started from its source text, like disk-worker.ts, so it may use nothing
 * from outside the function but types.
 */
export function gofailWorker(load: (name: string) => unknown): void {
  const http = load('node:http') as typeof Http;
  const threads = load('node:worker_threads') as typeof Threads;
  const { host, port, signals, channel: main } = threads.workerData as GofailWorkerData;
  const waiting = new Map<number, Http.ServerResponse>();
  let last = 0;

  const signal = (index: number): void => {
    Atomics.add(signals, index, 1);
    Atomics.notify(signals, index);
  };

  const server = http.createServer({ keepAlive: false }, (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const id = ++last;
      waiting.set(id, response);
      const body = Buffer.concat(chunks).toString('utf8');
      main.postMessage({ id, method: request.method ?? '', path: request.url ?? '', body } satisfies GofailRequest);
      signal(0);
    });
  });

  main.on('message', (answer: GofailResponse) => {
    const response = waiting.get(answer.id);
    if (response === undefined) return;
    waiting.delete(answer.id);
    for (const [name, value] of answer.headers) response.setHeader(name, value);
    response.writeHead(answer.status);
    response.end(answer.body, () => signal(1));
    response.on('close', () => {
      // The client disconnected: do not wait for its response.
      if (!response.writableFinished) signal(1);
    });
  });

  const failed = (err: Error): void =>
    main.postMessage({ address: null, error: err.message } satisfies GofailListening);
  server.once('error', failed);
  server.listen(port, host === '' ? undefined : host, () => {
    const bound = server.address() as { address: string; port: number };
    main.postMessage({ address: `${bound.address}:${bound.port}`, error: null } satisfies GofailListening);
  });
}
