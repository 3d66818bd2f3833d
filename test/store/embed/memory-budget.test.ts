import { execFileSync, spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, test } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { parseByteSize } from '../../../src/base/util/text/byte-size.js';
import { KeelClient } from '../../../src/client/index.js';
import { toldOfLimit } from '../../support/memory/limit-files.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { useMembers } from './members.js';

const { path, start } = useMembers();

test('a size is a number of bytes, or has a unit as in Kubernetes', () => {
  const texts = ['1000', '256MiB', '256Mi', '0.5GiB', '500MB', '2 g', '', 'MiB', '-1', '1e9', '1PiB', '1,5G'];
  expect(texts.map(parseByteSize)).toEqual([1000, 2 ** 28, 2 ** 28, 2 ** 29, 5e8, 2e9, ...Array(6).fill(null)]);
});

test('startMember refuses a memory budget that is too small or is no size', async () => {
  await expect(start('a', { config: { memoryBudget: 256 } })).rejects.toThrow(/at least 96MiB \(set to 256 bytes\)/);
  await expect(start('a', { config: { memoryBudget: 'much' as never } })).rejects.toThrow(/a size such as "256MiB"/);
});

test('a member with the smallest budget takes more large writes at once than it has room for, and refuses none', async () => {
  const keel = await start('a', { config: { memoryBudget: '96MiB' as never, electionMs: 10_000 } });
  await keel.ready;
  const client = new KeelClient({ endpoints: [...keel.clientUrls], requestTimeoutMs: 100_000 });
  try {
    const value = Buffer.alloc(500_000, 'v');
    let most = 0;
    const puts = Array.from({ length: 24 }, async (_, i) => {
      await client.kv.put(`k${i}`, value);
      most = Math.max(most, keel.member.metrics().proposalsPending);
    });
    await Promise.all(puts);
    expect(most * value.length).toBeLessThan(keel.member.memory.pools.requests);
    const metrics = await (await fetch(`${keel.clientUrls[0]}/metrics`)).text();
    expect(metrics).toContain(`\nkeel_memory_budget_bytes ${96 << 20}\n`);
    expect(metrics).toMatch(/\nkeel_memory_keys_ratio 0\.00\d+\n/);
  } finally {
    await client.close();
  }
});

const [unshare, ...toldOf200] = toldOfLimit(200 << 20);
const seen = spawnSync(unshare, [...toldOf200, process.execPath, '-p', 'process.constrainedMemory()']).stdout;
const withLimit = skipFor(Number(String(seen)) !== 200 << 20 && 'it needs a mount namespace of its own');

test("the default budget is the container's limit, and a given one overrides it", withLimit, () => {
  const program = `import { memoryBudgetOf } from '${pathToFileURL(resolve('dist/store/embed/memory-budget.js'))}';
    console.log(memoryBudgetOf() >> 20, memoryBudgetOf(300 << 20) >> 20);`;
  const args = [...toldOf200, process.execPath, '--input-type=module', '-e', program];
  expect(String(execFileSync(unshare, args))).toBe('200 300\n');
});

test('a backup takes its memory from the caches, and a budget that is too small for it gets a warning', async () => {
  const backupEncryptTo = await identityToRecipient(await generateIdentity());
  const backup = { backupUrl: pathToFileURL(path('backup')).href, backupEncryptTo };
  const started = async (name: string, config: object) => {
    const lines: LogLine[] = [];
    const keel = await start(name, { config, logger: memoryLogger(lines) });
    const warnings = lines.filter(({ msg }) => msg.includes('memory budget')).map(({ msg }) => msg);
    return { caches: keel.member.memory.pools.caches, warnings };
  };
  const plain = await started('plain', { memoryBudget: 96 << 20 });
  const tight = await started('tight', { memoryBudget: 96 << 20, ...backup });
  const roomy = await started('roomy', { memoryBudget: 128 << 20, ...backup });
  expect(tight.caches).toBeLessThan(plain.caches);
  expect(tight.warnings).toEqual([expect.stringContaining('this backup needs a memory budget of at least 100MiB')]);
  expect([...plain.warnings, ...roomy.warnings]).toEqual([]);
});
