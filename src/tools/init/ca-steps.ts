/** The printed steps of each round of `--replace-ca`. */
import type { CaChange, Cluster } from './cluster.js';
import { OPERATOR } from './folder.js';
import type { Plan } from './plan.js';
import { handOver, IMPORT_AGAIN, install, step, WAIT_FOR_ALL } from './step.js';

const PURPOSES = {
  1: 'Let the members trust the new CAs beside the old ones.',
  2: 'Give the members new keys, with certificates of the new CAs.',
  3: 'Take the old CAs from the members.',
};

export function caRound({ cluster: { members }, users }: Plan, { round, recovers }: CaChange): string[] {
  const steps = [
    step(
      `Round ${round} of 3. ${PURPOSES[round]}`,
      members.map((member) => install(member, ' --renew')),
    ),
    ...handOver(users),
  ];
  if (round === 1)
    steps.push(
      `All clients and browsers must trust both CAs in ${OPERATOR}/ca.crt. Restart those that read their CAs only once.`,
    );
  if (round === 2)
    steps.push(
      'A user that has no directory here needs a new certificate before round 3. Issue it with --user.',
      IMPORT_AGAIN,
    );
  if (round === 3) {
    steps.push(
      step('Wait until the members have closed the connections of old certificates.', ['sleep 15', WAIT_FOR_ALL]),
    );
  }
  // Whoever has found the lost folder is root until round 3, and could have changed the password again.
  if (recovers && round !== 2) {
    steps.push(
      step("Set root's new password.", [`keelctl user passwd root --interactive=false <${OPERATOR}/root.password`]),
    );
  }
  return steps;
}

export function nextRound({ caChange }: Cluster): string[] {
  if (caChange === undefined || caChange.round === 3) return [];
  return [
    `The CAs are being replaced. When all members and clients have their files, run keel init again with --replace-ca ${caChange.round + 1}.`,
  ];
}
