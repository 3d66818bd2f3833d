// @module-tag extended
/** The programs of the client's pages, compiled as a project that has installed the package compiles them, and run. */

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startTestMember } from '../../src/testing/index.js';
import { compileIn, compilePage, runIn, runPage, textOf } from '../support/client-package/page.js';
import { findProgram, missing, REPO_ROOT } from '../support/programs/binaries.js';
import { withCluster } from '../support/servers/cluster.js';
import { until } from '../support/time/until.js';
import { needs, skipFor } from '../support/vitest/tiers.js';

const lacking = missing('keel');

/** Makes a project that has Keel, and these packages of the folder `from`. */
function projectWith(from: string, ...packages: string[]): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-client-page-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  writeFileSync(join(dir, 'package.json'), '{"type":"module"}');
  mkdirSync(join(dir, 'node_modules'));
  symlinkSync(REPO_ROOT, join(dir, 'node_modules', 'keel'));
  symlinkSync(join(REPO_ROOT, 'node_modules', '@types'), join(dir, 'node_modules', '@types'));
  for (const name of packages) symlinkSync(join(from, name), join(dir, 'node_modules', name));
  return dir;
}

test('the programs of docs/store/client.md compile, run, and print what the page says', skipFor(lacking), async () => {
  const project = projectWith(join(REPO_ROOT, 'node_modules'), 'valibot');
  await compilePage(project, 'keel/client');
  await runPage(project, [process.execPath]);
});

const NEST_APP = `
  import { Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { ScheduleModule } from '@nestjs/schedule';
  @Module({ imports: [ScheduleModule.forRoot()], providers: [Reports] })
  class App {}
  await NestFactory.createApplicationContext(App, { logger: false });`;

test.for([
  ['newest', 'schedulers'],
  ['oldest', 'croner-oldest'],
] as const)(
  'two replicas with the recipes of docs/store/jobs.md run each tick once, with the %s croner',
  needs('schedulers', 'croner-oldest'),
  ([, tool]) =>
    withCluster({ kind: 'keel', size: 1 }, async ({ endpoints }) => {
      const project = projectWith(findProgram('schedulers')!, 'node-cron', '@nestjs');
      symlinkSync(join(findProgram(tool)!, 'croner'), join(project, 'node_modules', 'croner'));
      const everyTwoSeconds = textOf('docs/store/jobs.md', 'ts')
        .replaceAll('0 * * * *', '*/2 * * * * *')
        .replace('60_000', '2000')
        .replace('127.0.0.1:2379', endpoints[0]!);
      writeFileSync(join(project, 'jobs.ts'), everyTwoSeconds + NEST_APP);
      await compileIn(project, 'jobs.ts', '--experimentalDecorators', '--skipLibCheck');

      let output = '';
      const replicas = [1, 2].map(() => runIn(project, [process.execPath], 'jobs.js'));
      for (const { child } of replicas) child.stdout?.on('data', (text) => (output += text));
      const runs = (scheduler: string) => output.split('\n').filter((line) => line.startsWith(`${scheduler} `));
      const schedulers = ['node-cron', 'croner', 'NestJS'];
      try {
        await Promise.race([...replicas, until(() => schedulers.every((name) => runs(name).length >= 3))]);
      } finally {
        for (const { child } of replicas) child.kill();
      }
      const all = schedulers.flatMap(runs);
      expect(all).toEqual([...new Set(all)].filter((line) => /[02468]\.000Z$/.test(line)));
    }),
);

test('the recipe for NestJS runs a daily job once a day, also when summer time begins and ends', async () => {
  await using member = await startTestMember();
  const body = /async hourly\(\) (\{.*?\n {2}\})/s.exec(textOf('docs/store/jobs.md', 'ts'))![1];
  const method = new Function(`return async (client, sendReport, Date) => ${body}`)();
  const days = [
    // In Berlin, these two runs fall on the same day of UTC.
    '2026-03-29T01:00+01:00',
    '2026-03-30T01:00+02:00',
    // On Lord Howe Island, the clocks move by half an hour.
    '2026-04-05T01:00+11:00',
    '2026-04-06T01:00+10:30',
  ].map(Date.parse);
  const ticks: number[] = [];
  for (const due of days) {
    for (const lateMs of [-20, 3, 50_000]) {
      class ReplicaDate extends Date {
        static override now = () => due + lateMs;
      }
      await method(member.client, (_: string, tick: Date) => ticks.push(tick.getTime()), ReplicaDate);
    }
  }
  expect(ticks).toEqual(days);
});
