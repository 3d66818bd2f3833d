import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll } from 'vitest';
import { buildGoProgram } from '../clients/go-client.js';

export interface ReceivedSpan {
  readonly resource: Record<string, unknown>;
  readonly trace: string;
  readonly traceState: string;
  readonly id: string;
  /** Empty for the root of a trace. */
  readonly parent: string;
  readonly name: string;
  readonly kind: string;
  readonly status: string;
  readonly message: string;
  readonly startMs: number;
  readonly ms: number;
  readonly attributes: Record<string, unknown>;
  readonly events: string[];
}

/** A collector of traces on OpenTelemetry's own Go module. */
export class OtlpReceiver {
  address = '';
  readonly spans: ReceivedSpan[] = [];

  /** The flags with which etcd or Keel sends its spans here. */
  get flags(): string[] {
    return ['--enable-distributed-tracing', `--distributed-tracing-address=${this.address}`];
  }

  childrenOf(parent: ReceivedSpan): ReceivedSpan[] {
    return this.spans.filter((span) => span.parent === parent.id).sort((a, b) => a.startMs - b.startMs);
  }
}

/** Runs a receiver for the tests of the enclosing `describe`, which needs `go`. */
export function useOtlpReceiver(): OtlpReceiver {
  const receiver = new OtlpReceiver();
  let folder: string;
  let child: ChildProcess | undefined;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'keel-otlp-'));
    child = spawn(await buildGoProgram('otlp-receiver', folder), { stdio: ['ignore', 'pipe', 'inherit'] });
    const lines = createInterface(child.stdout!);
    [receiver.address] = await once(lines, 'line');
    lines.on('line', (line) => receiver.spans.push(JSON.parse(line)));
  }, 600_000);
  afterAll(() => {
    child?.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true });
  });
  return receiver;
}

/** Returns the phases of the warnings about slow calls that name this key, in ms. */
export function warnedPhases(log: string, key: string): Record<string, number>[] {
  const lines = log.split('\n').filter((line) => line.includes('"request stats"') && line.includes(key));
  return lines.map((line) => {
    const phases = Object.entries<string>(JSON.parse(line)).filter(([name]) =>
      /^(wait_for_\w+|apply|read)$/.test(name),
    );
    return Object.fromEntries(phases.map(([name, took]) => [name, Number.parseFloat(took)]));
  });
}
