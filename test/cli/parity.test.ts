/**
 * The same command lines (parity/lines.ts) through the real etcdctl and through keelctl, against Keel and against a real
 * etcd, each pair of a program and a store on a cluster of its own: stdout, stderr and exit code must be equal once ids,
 * times and the program's name are masked. etcd and etcdctl are those of 3.7.
 *
 *             on Keel          on etcd
 *   etcdctl   a        ==      b         the store cannot be told from etcd
 *             ||               ||
 *   keelctl   c                d         the program cannot be told from etcdctl
 *
 * d has its turn in `npm run test:all`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { StoreKind } from '../support/programs/binaries.js';
import type { CtlResult } from '../support/programs/ctl.js';
import { runEtcdctl, runKeelctl, runKeelctlProgram, withoutOwnCommands } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { describeNewestEtcd, storesNamed } from '../support/servers/stores.js';
import { untilPasses } from '../support/time/until.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import type { Line } from './parity/lines.js';
import { LINES } from './parity/lines.js';
import { inOrder, mask, split } from './parity/mask.js';

/** A program on a store of its own. */
interface Seat {
  readonly program: 'etcdctl' | 'keelctl';
  readonly kind: StoreKind;
  readonly cluster: Cluster;
  readonly captured: Record<string, string>;
  readonly folder: string;
}

const kinds = storesNamed();

describeNewestEtcd(`etcdctl and keelctl on ${kinds}`, () => {
  const seats: Seat[] = [];

  beforeAll(async () => {
    const wanted = kinds.flatMap((kind) => [
      { program: 'etcdctl' as const, kind },
      ...(kind === 'keel' || kinds.length === 1 || TESTS_ALL ? [{ program: 'keelctl' as const, kind }] : []),
    ]);
    const open = async (seat: (typeof wanted)[number]): Promise<Seat> => ({
      ...seat,
      cluster: await Cluster.start({ kind: seat.kind, size: 1 }),
      captured: {},
      folder: mkdtempSync(join(tmpdir(), 'parity-')),
    });
    seats.push(...(await Promise.all(wanted.map(open))));
  });

  afterAll(async () => {
    await Promise.all(seats.map((seat) => seat.cluster.dispose()));
    // etcdctl's snapshot that was to take the folder's own place leaves its part beside it.
    for (const { folder } of seats) {
      for (const path of [folder, `${folder}.part`]) rmSync(path, { recursive: true, force: true });
    }
  });

  it.each(LINES.map((line, i) => ({ ...line, name: `${i} ${line.args} ${line.env ? JSON.stringify(line.env) : ''}` })))(
    '$name',
    async (line) => {
      const results = await Promise.all(seats.map((seat) => runLine(line, seat)));
      const of = (program: Seat['program'], kind: StoreKind) =>
        results[seats.findIndex((seat) => seat.program === program && seat.kind === kind)]!;
      const shown = (r: CtlResult) => (line.anyOrder ? inOrder(r) : r);
      for (const { kind } of seats.filter(({ program }) => program === 'keelctl')) {
        expect(shown(of('keelctl', kind)), `keelctl on ${kind}`).toEqual(line.ours ?? shown(of('etcdctl', kind)));
      }
      if (kinds.length > 1) {
        expect(shown(of('etcdctl', 'keel')), 'etcdctl on keel').toEqual(shown(of('etcdctl', 'etcd')));
      }
    },
  );
});

async function runLine(line: Line, seat: Seat): Promise<CtlResult> {
  const { cluster, captured, folder } = seat;
  const endpoint = cluster.endpoints[0]!;
  const values: Record<string, string> = { ...captured, E: endpoint, D: folder };
  const words = split(line.args).map((w) => w.replace(/\{(\w)\}/g, (_, name: string) => values[name]!));
  // Completion commands take the whole command line, so no flag is added.
  const args = words[0]?.startsWith('__') ? words : ['--endpoints', endpoint, ...words];
  // A shell under `lock` or `watch` writes to the streams of keelctl's process.
  const keelctl = words.includes('sh') ? runKeelctlProgram : runKeelctl;
  const result = await (seat.program === 'etcdctl' ? runEtcdctl : keelctl)({
    args,
    ...(line.stdin === undefined ? {} : { stdin: line.stdin }),
    ...(line.env === undefined ? {} : { env: line.env }),
    ...(line.interrupt === undefined ? {} : { interrupt: line.interrupt }),
    ...(line.until === undefined ? {} : { interrupt: stored(endpoint, line.until) }),
  });
  if (line.capture) captured[line.capture.name] = line.capture.from.exec(result.out)?.[1] ?? '';
  const masked = mask(result, cluster, captured);
  const hide = (text: string): string => {
    // keelctl's own flags may widen the first column of a usage.
    const named = text.replaceAll(folder, '{D}').replace(/^( +(?:-\w, )?--\S+(?: \w+)?) {2,}/gm, '$1  ');
    return line.hide === undefined ? named : named.replace(line.hide, 'HIDDEN');
  };
  // etcdctl's make-mirror says nothing of keys that only the destination has.
  const err = masked.err.replace(/^Warning: the destination has .*\n/, '');
  return { code: masked.code, out: hide(withoutOwnCommands(masked.out)), err: hide(withoutOwnCommands(err)) };
}

function stored(endpoint: string, { prefix, has }: NonNullable<Line['until']>): Promise<void> {
  const args = ['--endpoints', endpoint, 'get', '--prefix', prefix];
  return untilPasses(async () => expect((await runKeelctl({ args })).out).toContain(has));
}
