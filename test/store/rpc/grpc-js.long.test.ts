import { readdirSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import { startTestMember } from './support/member.js';
import { readScript, runScript, scriptPath } from './support/script.js';

// Serves the members of this file over grpc-js.
vi.mock('../../../src/store/rpc/h2/server.js', async () => {
  const { GrpcJsServer } = await import('./grpc-js/server.js');
  return { H2GrpcServer: GrpcJsServer };
});

/** Steps that @grpc/grpc-js answers in its own way. h2 answers like etcd. */
const ITS_OWN: Record<string, string> = {
  'body KV/Range 0000000002': '2 EOF',
  'body KV/Range 01000000030a0161': '0 {"header":{"revision":1}}',
  'body KV/Range 02000000030a0161': '0 {"header":{"revision":1}}',
  'call KV/Range {"key":"a"} grpc-timeout=abc': '13 Invalid grpc-timeout value "abc"',
  'call KV/Range {"key":"a"} content-type=text/plain': 'http 415 -1 ',
  'call KV/Range {"key":"a"} :method=GET': '2 EOF',
};

/** Runs the scripts of calls over the reference transport. */
describe('a script of calls over @grpc/grpc-js', () => {
  const scripts = readdirSync(scriptPath('.')).filter((name) => name.endsWith('.txt'));
  test.each(scripts)('%s has the same answers', async (name) => {
    const steps = readScript(name);
    const member = await startTestMember({ name: 'm1', heartbeatMs: 50, electionMs: 500 });
    let outputs: string[];
    try {
      outputs = await runScript(member.endpoint, steps);
    } finally {
      await member.stop();
    }
    const line = (i: number, output: string | undefined) => `${steps[i]!.command}\n${output}`;
    const wanted = steps.map(({ command, expected }, i) => line(i, ITS_OWN[command] ?? expected));
    expect(outputs.map((output, i) => line(i, output))).toEqual(wanted);
  });
});
