/** A keeper with a real shipper and tail, on a member that has applied ten entries. */
import type { Duty } from '../../../../src/store/server/backup/keeper.js';
import { Keeper } from '../../../../src/store/server/backup/keeper.js';
import { Shipper } from '../../../../src/store/server/backup/shipper.js';
import type { TestFile } from './files.js';
import { HISTORY } from './files.js';
import type { Settings } from './member.js';
import { Member } from './member.js';

export const IN_CHARGE: Duty = { isInCharge: true, wantsSnapshot: false };
export const STANDING_IN: Duty = { isInCharge: false, wantsSnapshot: false };
export const ASKED: Duty = { isInCharge: false, wantsSnapshot: true };

/** @param files those in the folder, or 'new' for a history that has just begun */
export function keeperOf(
  files: TestFile[] | 'new',
  settings?: Settings,
  options?: Parameters<Member['writerParts']>[0],
) {
  const member = new Member(settings);
  const { objects } = member;
  const parts = member.writerParts(options);
  if (files !== 'new') objects.add(...files);
  const shipper = new Shipper({ ...parts, onDone: () => {} }, HISTORY);
  const keeper = new Keeper(parts, HISTORY, shipper, files === 'new');
  return {
    ...{ ...parts, member, objects, shipper, keeper },
    /** Lets time pass, gives the keeper a turn, and returns the number of rounds that have ended so far. */
    workAfter(ms = 0, duty = IN_CHARGE): number {
      member.pass(ms);
      keeper.work(duty);
      member.pass();
      return parts.ends.length;
    },
    /** Applies an entry, and uploads it. */
    write(valueBytes?: number): void {
      member.apply(1, valueBytes);
      shipper.ship(true);
      member.pass();
    },
    /** The indexes of the snapshots that this member has written. */
    written: () => parts.snapshots.map(({ index }) => index),
    /** The indexes of the snapshots in the destination. */
    kept: () => objects.names(/\.snap$/).map((name) => Number(/\d{16}/.exec(name))),
  };
}
