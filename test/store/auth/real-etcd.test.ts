// @module-tag extended
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { RawClient } from '../../support/clients/raw-client.js';
import { findProgram, REPO_ROOT } from '../../support/programs/binaries.js';
import { withCluster } from '../../support/servers/cluster.js';
import { sleep } from '../../support/servers/member-process.js';
import { startTestMember } from '../rpc/support/member.js';
import { runPermissionTable, runRuleCalls } from './support/story.js';

/**
 * Compares Keel with a real etcd, call by call: every rule of the Auth service, and all combinations of user, verb, key range
 * and nesting in transactions. Uses the real etcd where there is one, else the responses of etcd 3.7.5 recorded in
 * test/testdata/auth (KEEL_TEST_RECORD=1 records them).
 */
const STORIES = { rules: runRuleCalls, table: runPermissionTable } as const;
const etcd = findProgram('etcd-3.7');

/** Difference on purpose. */
interface Difference {
  readonly why: string;
  readonly line: RegExp;
  readonly explains: (keel: string, etcd: string) => boolean;
}

const REFUSED = /^(7 etcdserver: permission denied|3 etcdserver: user name is empty)$/;
const OK = /^OK/;

const DIFFERENCES: readonly Difference[] = [
  {
    why: 'a range that ends before it begins holds no key: etcd asks its tree, whose answer depends on the shape',
    line: /"c" to "b"$/,
    explains: (keel, etcd) => OK.test(keel) && REFUSED.test(etcd),
  },
  {
    why: 'an empty password never logs in',
    line: /^login empty$/,
    explains: (keel, etcd) => keel.includes('authentication failed') && OK.test(etcd),
  },
  {
    why: 'the one grant that takes access away is a revoke and a grant, so the auth revision is one ahead',
    line: /AuthStatus/,
    explains: (keel, etcd) => keel === etcd.replace(/(?<=authRevision\W+)\d+/, (revision) => `${Number(revision) + 1}`),
  },
];

const seen = new Set<Difference>();

describe.each(Object.keys(STORIES) as (keyof typeof STORIES)[])('auth calls compared with etcd: the %s', (name) => {
  it('a real etcd gives the same responses to auth calls', async () => {
    const path = join(REPO_ROOT, 'test', 'testdata', 'auth', `${name}.txt`);
    const [ours, live] = await Promise.all([tellKeel(name), etcd === undefined ? null : tellEtcd(name)]);
    if (live !== null && process.env.KEEL_TEST_RECORD === '1') writeFileSync(path, `${live.join('\n')}\n`);
    const theirs = live ?? readFileSync(path, 'utf8').trimEnd().split('\n');
    const wrong: string[] = [];
    for (let i = 0; i < Math.max(ours.length, theirs.length); i++) {
      const [a, b] = [ours[i] ?? '', theirs[i] ?? ''];
      if (a !== b && !isKnown(a, b)) wrong.push(`keel: ${a}\netcd: ${b}`);
    }
    expect(wrong.slice(0, 20)).toEqual([]);
    expect(ours.length).toBeGreaterThan(200);
  });
});

afterAll(() => {
  // A difference that no longer exists must be removed from the list.
  const stale = DIFFERENCES.filter((difference) => !seen.has(difference)).map(({ why }) => why);
  expect(stale).toEqual([]);
});

function isKnown(ours: string, theirs: string): boolean {
  const [label, keel] = split(ours);
  const [theirLabel, answer] = split(theirs);
  if (label !== theirLabel) return false;
  const found = DIFFERENCES.find((d) => d.line.test(label) && d.explains(keel, answer));
  if (found !== undefined) seen.add(found);
  return found !== undefined;
}

function split(line: string): [string, string] {
  const match = /^(.*?): (OK.*|\d+ .*)$/.exec(line);
  return match === null ? [line, ''] : [match[1]!, match[2]!];
}

async function tellKeel(name: keyof typeof STORIES): Promise<string[]> {
  const member = await startTestMember({ bcryptCost: 4 });
  const caller = new RawClient(member.endpoint);
  try {
    return await STORIES[name](caller);
  } finally {
    caller.close();
    await member.stop();
  }
}

async function tellEtcd(name: keyof typeof STORIES): Promise<string[]> {
  let lines: string[] = [];
  await withCluster({ kind: 'etcd', etcd: 'etcd-3.7', size: 1, flags: ['--bcrypt-cost', '4'] }, async (cluster) => {
    const caller = new RawClient(cluster.endpoints[0]!);
    try {
      lines = await STORIES[name](caller, () => sleep(150));
    } finally {
      caller.close();
    }
  });
  return lines;
}
