/** `npm run suite -- guest`: Keel on a real kernel, with its memory limits, power cuts, systemd and Docker. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { onArm } from './guest/arm.js';
import { crashStates, FILE_SYSTEMS } from './guest/crash/part.js';
import { SCENARIOS } from './guest/crash/scenarios.js';
import { Guest } from './guest/guest.js';
import { CACHE, guestMissing, say } from './guest/host.js';
import { withImage, withPackage } from './guest/manual/disks.js';
import { composePage, composePageWithTls, imagePage } from './guest/manual/docker.js';
import { etcdUnit } from './guest/manual/etcd-unit.js';
import { systemdPage } from './guest/manual/systemd.js';
import { memoryMixes } from './guest/memory/part.js';
import { systemDisk } from './guest/system.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- guest [--only PART,...] [--seed N] [--dir DIR] [options of a part]

Boots a Debian without a network, as an ordinary process. Its system is built once, in ${CACHE}.

  --only PART,...        default: all of these
      systemd            the commands that keel init prints, on three machines, with a reboot and a restore
      etcd-unit          the manual's steps for Debian's unit of etcd, and a repair under that unit
      image              the page on the image, with Docker
      compose            the page on Compose, with a reboot
      compose-tls        its steps with TLS
      memory             drawn mixes with stalled readers, under a limit of 256 MiB
      crash              drawn states of a disk after a power cut
      arm                the package on ARM64, with a data directory from x64
  --seed N               default: a new one
  --dir DIR              works in this directory and keeps it; with the same seed, crash judges the same states of its recordings again

  --mixes N              memory: default 10
  --scenarios NAME,...   crash: default ${Object.keys(SCENARIOS)}
  --file-systems NAME,.. crash: default ${Object.keys(FILE_SYSTEMS)}
  --states N             crash: states of each scenario on each file system, default 22
  --without-wal-sync     crash: takes the sync of the WAL out, so that the part must fail
`;

type Settings = ReturnType<typeof settings>;

const PARTS: Readonly<Record<string, (dir: string, chosen: Settings) => Promise<void>>> = {
  systemd: async (dir) => Guest.with(await withPackage(), dir, systemdPage),
  'etcd-unit': async (dir) => Guest.with(await withPackage(), dir, etcdUnit),
  image: async (dir) => Guest.with(await withImage(), dir, imagePage),
  compose: async (dir) => Guest.with(await withImage(), dir, composePage),
  'compose-tls': async (dir) => Guest.with(await withImage(), dir, composePageWithTls),
  memory: async (dir, chosen) => Guest.with(await systemDisk(), dir, (guest) => memoryMixes(guest, chosen)),
  crash: async (dir, chosen) => Guest.with(await systemDisk(), dir, (guest) => crashStates(guest, chosen)),
  arm: (dir, { seed }) => onArm(dir, seed),
};

function settings() {
  const values = suiteArgs(USAGE, {
    only: { type: 'string' },
    seed: { type: 'string', default: String(1 + (Date.now() % 1_000_000)) },
    dir: { type: 'string' },
    mixes: { type: 'string', default: '10' },
    scenarios: { type: 'string' },
    'file-systems': { type: 'string' },
    states: { type: 'string', default: '22' },
    'without-wal-sync': { type: 'boolean', default: false },
  });
  return {
    parts: chosenFrom(PARTS, 'only', values.only),
    seed: positive('seed', values.seed),
    dir: values.dir,
    mixes: positive('mixes', values.mixes),
    scenarios: chosenFrom(SCENARIOS, 'scenarios', values.scenarios),
    fileSystems: chosenFrom(FILE_SYSTEMS, 'file-systems', values['file-systems']),
    states: positive('states', values.states),
    withoutWalSync: values['without-wal-sync'],
  };
}

function chosenFrom(known: object, option: string, list: string | undefined): string[] {
  const names = list?.split(',') ?? Object.keys(known);
  const unknown = names.find((name) => !Object.hasOwn(known, name));
  if (unknown !== undefined) throw new Error(`--${option} ${unknown}: choose from ${Object.keys(known).join(', ')}`);
  return names;
}

async function main(chosen: Settings): Promise<number> {
  const work = resolve(chosen.dir ?? mkdtempSync(join(tmpdir(), 'keel-guest-')));
  say(`seed ${chosen.seed}`);
  const failed: string[] = [];
  for (const part of chosen.parts) {
    const began = Date.now();
    mkdirSync(join(work, part), { recursive: true });
    try {
      await PARTS[part]?.(join(work, part), chosen);
      if (chosen.dir === undefined) rmSync(join(work, part), { recursive: true });
    } catch (err) {
      failed.push(part);
      say((err as Error).message);
    }
    say(`${failed.includes(part) ? 'FAILED' : 'ok'} ${part}, after ${Math.round((Date.now() - began) / 1000)} s`);
  }
  if (failed.length > 0) {
    say(`logs and disks are kept in ${work}`);
    say(`to repeat what failed, add these options: --only ${failed} --seed ${chosen.seed} --dir ${work}`);
    return 1;
  }
  if (chosen.dir === undefined) rmSync(work, { recursive: true });
  return 0;
}

let chosen: Settings;
try {
  chosen = settings();
  const missing = guestMissing();
  if (missing !== undefined) throw new Error(missing);
} catch (err) {
  process.stderr.write(`suite guest: ${(err as Error).message}\n--help lists the options.\n`);
  process.exit(2);
}
process.exit(await main(chosen));
