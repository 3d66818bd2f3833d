// @module-tag extended
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from 'vitest';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';
import { startTestMember } from './support/member.js';
import type { Step } from './support/script.js';
import { readScript, runScript, scriptPath, writeScript } from './support/script.js';

/** Runs each script against a new member and, if available, a real etcd. */
const scripts = readdirSync(scriptPath('.')).filter((name) => name.endsWith('.txt'));
const rewrite = process.env.KEEL_TEST_REWRITE === '1';

describe('a script of calls to Keel', () => {
  test.each(scripts)('%s', async (name) => {
    const steps = readScript(name);
    const member = await startTestMember({ name: 'm1', heartbeatMs: 50, electionMs: 500 });
    let outputs: string[];
    try {
      outputs = await runScript(member.endpoint, steps);
    } finally {
      await member.stop();
    }
    if (rewrite) return writeScript(name, steps, outputs);
    const line = (i: number, output: string | undefined) => `${steps[i]!.command}\n${output}`;
    expect(outputs.map((output, i) => line(i, output))).toEqual(steps.map((step, i) => line(i, step.expected)));
  });
});

/** Reads the steps that etcd 3.7 answers differently: `file: command -- why`. */
function knownDifferences(): Map<string, string> {
  const text = readFileSync(join(REPO_ROOT, 'test', 'testdata', 'differences', 'rpc.txt'), 'utf8');
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    lines.map((line) => {
      const [step, why] = line.split(' -- ') as [string, string];
      return [step, why];
    }),
  );
}

/** Sorts the responses of a stream by watcher, since etcd notifies the watchers of a revision in any order. */
function byWatcher(output: string | undefined): string[] | undefined {
  const watcher = (line: string) => Number(/^\{"header":\{[^}]*\},"watch_id":(\d+)/.exec(line)?.[1] ?? 0);
  return output?.split('\n').sort((a, b) => watcher(a) - watcher(b));
}

/** Output without what differs by chance or on purpose (docs/store/divergence.md). */
function comparable({ command }: Step, output = ''): string[] | undefined {
  // Go's protobuf varies its spaces from build to build.
  let text = output.replace(/[ \u00a0]+/g, ' ');
  if (command.includes('"keys_only":true')) text = text.replace(/,"lease":\d+/g, '');
  // At a deadline etcd either answers or resets the stream, whichever comes first.
  return byWatcher(text.replace(/^4 context deadline exceeded$|^http 0 -1 $/, '-1'));
}

describe('the same calls to a real etcd', needs('etcd-3.7'), () => {
  test.each(scripts)('%s', async (name) => {
    const steps = readScript(name).filter((step) => !step.keelOnly);
    const cluster = await Cluster.start({ kind: 'etcd', etcd: 'etcd-3.7', size: 1 });
    let outputs: string[];
    try {
      outputs = await runScript(cluster.endpoints[0]!, steps);
    } finally {
      await cluster.dispose();
    }
    const known = knownDifferences();
    const differing = steps.filter(
      (step, i) => !isDeepStrictEqual(comparable(step, step.expected), comparable(step, outputs[i])),
    );
    const surprises = differing.filter((step) => !known.has(`${name}: ${step.command}`));
    const told = surprises.map(
      (step) => `${step.command}\nkeel: ${step.expected}\netcd: ${outputs[steps.indexOf(step)]}`,
    );
    expect(told).toEqual([]);
    const listed = [...known.keys()].filter((key) => key.startsWith(`${name}: `));
    expect(listed.filter((key) => !differing.some((step) => key === `${name}: ${step.command}`))).toEqual([]);
  });
});
