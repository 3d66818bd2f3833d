// The client's calls as OpenTelemetry spans. It needs `npm install @opentelemetry/api @opentelemetry/sdk-trace-node`.
import { subscribe } from 'node:diagnostics_channel';
import { SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { ConsoleSpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import { KeelClient } from 'keel/client';

// A real program has its own provider, which sends the spans to a collector.
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(new ConsoleSpanExporter())] }).register();

const tracer = trace.getTracer('keel');
const spans = new WeakMap();
// The start is published in the caller's async context, so the active span becomes the parent.
subscribe('keel:call:start', (call) => {
  spans.set(call, tracer.startSpan(call.method, { kind: SpanKind.CLIENT, attributes: { 'rpc.system': 'grpc' } }));
});
subscribe('keel:call:retry', ({ call, endpoint, reason }) => spans.get(call)?.addEvent('retry', { endpoint, reason }));
subscribe('keel:call:end', (call) => {
  if (call.error) spans.get(call)?.setStatus({ code: SpanStatusCode.ERROR, message: call.error.code });
  spans.get(call)?.end();
});

const endpoints = process.env.ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';
const client = new KeelClient({ endpoints });
await tracer.startActiveSpan('count a visit', async (span) => {
  await client.json().update('visits', (count = 0) => count + 1);
  span.end();
});
await client.close();
