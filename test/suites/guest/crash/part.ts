/** The part `crash`: records each scenario on each file system, and judges drawn states of the disk. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Rng } from '../../../../src/base/util/rng.js';
import { LOOPBACK_ONLY } from '../../../support/network/loopback-only.js';
import type { Guest } from '../guest.js';
import { inGuest } from '../guest.js';
import { copySparse, runProgram, say } from '../host.js';
import type { Crash, Crashes, Verdict } from './judge-main.js';
import type { Recording } from './recorder.js';
import { applyWrites, drawCrash, readEpochs } from './write-log.js';

export const FILE_SYSTEMS: Readonly<Record<string, string>> = {
  ext4: 'mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0',
  xfs: 'mkfs.xfs -q',
};

export interface CrashOptions {
  readonly seed: number;
  readonly scenarios: readonly string[];
  readonly fileSystems: readonly string[];
  /** Crash states of each scenario on each file system. */
  readonly states: number;
  readonly withoutWalSync: boolean;
}

const JUDGE = fileURLToPath(new URL('./judge-main.js', import.meta.url));
const RECORD = inGuest(new URL('./record-main.js', import.meta.url));

export async function crashStates(guest: Guest, options: CrashOptions): Promise<void> {
  await guest.run('modprobe -a loop dm-log-writes');
  const { seed, withoutWalSync } = options;
  const judged: Promise<Verdict[]>[] = [];
  for (const fileSystem of options.fileSystems) {
    for (const scenario of options.scenarios) {
      const name = `${scenario}-${fileSystem}`;
      const recordsFile = join(guest.share, name, 'records.json');
      // A kept recording is judged again, since a seed cannot repeat the timing of a disk.
      if (!existsSync(recordsFile))
        await record(guest, fileSystem, { scenario, seed, withoutWalSync, dir: `/share/${name}` });
      const crashes = await recover(guest, name, options);
      // The guest goes on with the next recording meanwhile.
      judged.push(judge(name, { scenario, recordsFile, crashes }));
    }
  }
  const verdicts = (await Promise.all(judged)).flat();
  say(`crash: ${summary(verdicts)}`);
  const failed = verdicts.filter((verdict) => typeof verdict !== 'string').length;
  assert(failed === 0, `${failed} crash states have failed`);
}

function summary(verdicts: readonly Verdict[]): string {
  const count = (wanted: Verdict) => verdicts.filter((verdict) => verdict === wanted).length;
  return `of ${verdicts.length} states, ${count('started')} started and ${count('refused')} were refused as the manual says`;
}

/** Leaves the empty file system as `blank`, and all writes to it as `writes`. */
async function record(guest: Guest, fileSystem: string, recording: Recording): Promise<void> {
  await guest.run(`
    rm -rf ${recording.dir} /var/lib/unrecorded
    mkdir ${recording.dir}
    cd ${recording.dir}
    truncate -s 512M blank
    truncate -s 1G writes
    ${FILE_SYSTEMS[fileSystem]} blank
    cp --sparse=always blank disk
    disk=$(losetup --find --show disk)
    writes=$(losetup --find --show writes)
    dmsetup create recorded --noudevsync --table "0 $(blockdev --getsz $disk) log-writes $disk $writes"
    mount /dev/dm-0 /mnt
    node ${RECORD} '${JSON.stringify(recording)}'
    umount /mnt
    dmsetup remove recorded --noudevsync
    losetup --detach $disk $writes
    rm disk
    cp -r /var/lib/unrecorded .`);
}

/** Draws states of a recorded disk, and leaves what the guest's kernel recovers from each in a folder. */
async function recover(guest: Guest, name: string, { seed, states }: CrashOptions): Promise<Crash[]> {
  const folder = join(guest.share, name);
  const epochs = readEpochs(join(folder, 'writes'));
  const rng = new Rng(seed).split(name);
  // Every epoch has its turn before one has a second.
  const order = rng.shuffle([...epochs.keys()].filter((index) => epochs[index]?.mark !== undefined));
  assert(order.length > 0, `${name} has written nothing after its first mark`);

  const crashes: Crash[] = [];
  for (let state = 0; state < states; state++) {
    const { description, writes, mark } = drawCrash(epochs, order[state % order.length] as number, rng);
    const dir = join(folder, `state-${state}`);
    rmSync(dir, { recursive: true, force: true });
    mkdirSync(dir);
    await copySparse(join(folder, 'blank'), join(dir, 'disk'));
    applyWrites(join(dir, 'disk'), writes);
    await guest.run(`
      cd /share/${name}/state-${state}
      mount -o loop disk /mnt
      [ ! -e /mnt/data ] || cp -r /mnt/data .
      umount /mnt`);
    rmSync(join(dir, 'disk'));
    const survivor = join(folder, 'unrecorded', 'survivor');
    if (existsSync(survivor)) await runProgram('cp', ['-r', survivor, dir]);
    crashes.push({ description, acknowledged: Number(mark), dir });
  }
  return crashes;
}

/** Prints the verdicts, and keeps only the folders of the states that fail. */
async function judge(name: string, work: Crashes): Promise<Verdict[]> {
  const [unshare, ...args] = [...LOOPBACK_ONLY, process.execPath, JUDGE, JSON.stringify(work)];
  const verdicts: Verdict[] = await runProgram(unshare as string, args).then(JSON.parse, (err: Error) =>
    work.crashes.map(() => ({ problem: `the judge has failed: ${err.message.slice(-500)}` })),
  );
  for (const [index, { dir, description }] of work.crashes.entries()) {
    const verdict = verdicts[index] as Verdict;
    if (typeof verdict === 'string') rmSync(dir, { recursive: true });
    else say(`PROBLEM in ${dir} (${description}): ${verdict.problem}`);
  }
  say(`${name}: ${summary(verdicts)}`);
  return verdicts;
}
