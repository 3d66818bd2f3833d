/**
 * Starts Keel on the files that the guest's kernel has recovered from crash states. This program runs outside the guest, where a start
 * is quick. Its members have the guest's ports, so it needs a network namespace of its own. It takes `Crashes` and prints verdicts, as JSON.
 */

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../../../support/servers/cluster.js';
import { base64, call } from '../gateway.js';
import { expectPrefix } from '../ledger.js';
import { clientPort, clusterOptions } from './cluster-options.js';
import type { Records } from './recorder.js';
import type { Scenario } from './scenarios.js';
import { SCENARIOS } from './scenarios.js';

const READY_MS = 60_000;

export interface Crashes {
  readonly scenario: string;
  readonly recordsFile: string;
  readonly crashes: readonly Crash[];
}

export type Verdict = 'started' | 'refused' | { readonly problem: string };

export interface Crash {
  readonly description: string;
  /** The revision that had been acknowledged when the power failed. */
  readonly acknowledged: number;
  /** Has the recorded member's directory as `data`, and that of its peer as `survivor`. */
  readonly dir: string;
}

/** @throws if the member does not start, has lost or invented a write, or takes no new write */
async function judge(
  { acknowledged, dir }: Crash,
  { hasPeers, refusal }: Scenario,
  records: Records,
): Promise<Verdict> {
  const dataDirOf = (name: string) => join(dir, name === 'recorded' ? 'data' : name);
  const cluster = await Cluster.create({ ...clusterOptions('recorded', hasPeers, dataDirOf), dir });
  const member = cluster.spawnAs('recorded', 'keel');
  if (hasPeers) cluster.spawnAs('survivor', 'keel');
  try {
    try {
      await member.ready(READY_MS);
    } catch (err) {
      const mayRefuse = refusal !== undefined && acknowledged === 1;
      if (mayRefuse && !member.running && member.log().includes(refusal)) return 'refused';
      throw err;
    }
    const revision = await expectPrefix(records.ledger, clientPort('recorded'));
    assert(revision >= acknowledged, `revision ${acknowledged} was acknowledged, but the store ends at ${revision}`);
    assert(
      revision === 1 || revision >= records.revisionAtBegin,
      `the store has only a part, up to revision ${revision}`,
    );
    assert(!wasRepaired(dir), 'the member has taken the power cut for a damaged disk');
    await call(clientPort('recorded'), 'kv/put', { key: base64('afterwards') });
    return 'started';
  } finally {
    await cluster.dispose({ keep: true });
  }
}

function wasRepaired(dir: string): boolean {
  const folder = join(dir, 'data', 'member');
  return existsSync(folder) && readdirSync(folder).some((name) => name.includes('damaged'));
}

const { scenario, recordsFile, crashes }: Crashes = JSON.parse(process.argv[2] as string);
const records: Records = JSON.parse(readFileSync(recordsFile, 'utf8'));
const verdicts: Verdict[] = [];
for (const crash of crashes) {
  const verdict = judge(crash, SCENARIOS[scenario] as Scenario, records);
  verdicts.push(await verdict.catch((err: Error) => ({ problem: err.message.slice(-1500) })));
}
console.log(JSON.stringify(verdicts));
