import { AIMED_FAULTS } from './aimed.js';
import { confRace } from './conf-race.js';
import { lossyLine, partialCut, stutter } from './degraded.js';
import { diskHang, fullDisk, misdirected, rot, staleSector, stall, syncError } from './disks.js';
import type { FaultKind, FaultSpec } from './kinds.js';
import { lateSnapshot } from './late-snapshot.js';
import { longLine, slowName, thinLine } from './lines.js';
import { breakLinks, clientCut, clog, flap, isolate, oneWay, split, swamp, swizzle } from './links.js';
import { lostVolume } from './lost-volume.js';
import { oldCopy } from './old-copy.js';
import { clockRate, crash, crashAcked, crashAll, crashBusy, pause, wallJump } from './processes.js';
import { skew } from './skew.js';
import { thinQuorum, thinRot } from './thin-quorum.js';
import { freeze, snapshotCut, vanish } from './vanish.js';

/**
 * The kinds of faults that seeds draw. To add one, write a FaultSpec in this module and list it here: drawing, shrinking, the coverage
 * table and `--set faultKinds=` follow.
 */
export const FAULTS: readonly FaultSpec[] = [
  crash,
  crashAll,
  crashBusy,
  crashAcked,
  pause,
  isolate,
  split,
  oneWay,
  flap,
  breakLinks,
  clog,
  swizzle,
  swamp,
  stall,
  syncError,
  fullDisk,
  rot,
  staleSector,
  misdirected,
  skew,
  lateSnapshot,
  thinQuorum,
  thinRot,
  wallJump,
  clockRate,
  clientCut,
  confRace,
  thinLine,
  longLine,
  slowName,
  vanish,
  freeze,
  snapshotCut,
  diskHang,
  lossyLine,
  partialCut,
  stutter,
  oldCopy,
  lostVolume,
];

export const FAULT_KINDS: readonly FaultKind[] = FAULTS.map((fault) => fault.name);

const BY_NAME = new Map([...FAULTS, ...AIMED_FAULTS].map((fault) => [fault.name, fault]));

/** @throws Error if there is no such kind */
export function faultOf(name: FaultKind): FaultSpec {
  const fault = BY_NAME.get(name);
  if (fault === undefined) throw new Error(`no kind of fault is called ${name}: ${[...BY_NAME.keys()].join(' ')}`);
  return fault;
}
