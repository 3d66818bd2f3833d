import { fork } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { findProgram } from '../support/programs/binaries.js';
import { withCluster } from '../support/servers/cluster.js';
import { until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const options = { ...needs('schedulers', 'etcd-3.7'), timeout: 600_000, concurrent: true };

test.for(['keel', 'etcd'] as const)(
  'on %s, three replicas with node-cron run 100 ticks once, beside a killed replica and a killed leader',
  options,
  (kind, { expect }) =>
    withCluster({ kind, etcd: 'etcd-3.7' }, async (cluster) => {
      const log = join(cluster.dir, 'ticks');
      writeFileSync(log, '');
      const noted = (what: string) =>
        [...readFileSync(log, 'utf8').matchAll(new RegExp(`${what} (\\d+)\n`, 'g'))].map((match) => Number(match[1]));
      const ticks = (count: number) => until(() => noted('ran').length >= count);
      const args = [findProgram('schedulers')!, cluster.endpoints.join(), log];
      const replicas = [2700, 0, 0].map((skewMs) =>
        fork(join(import.meta.dirname, 'cron-replica.mjs'), [...args, `${skewMs}`], { execArgv: [] }),
      );
      try {
        await ticks(25);
        const leader = await cluster.leader();
        await cluster.kill9(leader);
        await ticks(40);
        await cluster.restart(leader);
        // The replica whose clock is ahead has run the ticks so far. It is killed just after a run, when it has no open claim.
        await ticks(Math.max(55, noted('ran').length + 1));
        replicas[0]!.kill('SIGKILL');
        await ticks(75);
        await cluster.kill9(await cluster.leader());
        await ticks(110);
      } finally {
        for (const replica of replicas) replica.kill('SIGKILL');
      }
      const ran = noted('ran').sort((a, b) => a - b);
      expect(ran).toEqual([...new Set(ran)]);
      // The replicas start one after the other, so the count begins when all are at work.
      const due = Array.from({ length: 100 }, (_, i) => ran[10]! + i * 1000);
      const missed = due.filter((tick) => !ran.includes(tick));
      console.log(`${kind}: ${missed.length} of 100 ticks missed`);
      // On a busy machine node-cron itself drops ticks.
      expect(missed.filter((tick) => !noted('overslept').includes(tick))).toEqual([]);
    }),
);
