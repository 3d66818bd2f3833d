import type { EnvFaults } from '../../../base/env/faults/faulty-env.js';
import { FaultyEnv } from '../../../base/env/faults/faulty-env.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { MemberCalls, MemberReply, MemberReport, MemberRequest } from '../../../cluster/member-channel.js';
import { SERVES } from '../../../cluster/member-channel.js';
import type { RunningMember, StartOptions } from '../../../index.js';
import { readsLinearizably, startMemberOn } from '../../../store/embed/start-member.js';

/**
 * Puts this process under the parent that has started it. The parent can ask for the member's state and give it faults, and
 * the member ends with the parent.
 * @returns the function that starts the member
 */
export function obeyParent(): (options: StartOptions) => Promise<RunningMember> {
  let faults: EnvFaults = { links: [], syncDelayMs: 0 };
  let env: FaultyEnv | null = null;
  let running: RunningMember | null = null;
  const calls: MemberCalls = {
    setFaults(given) {
      faults = given;
      env?.setFaults(faults);
      return true;
    },
    report: () => running && reportOf(running),
    read: async () => running !== null && readsLinearizably(running),
  };
  process.on('message', async ({ id, method, args }: MemberRequest) => {
    tellParent({ id, result: await (calls[method] as (...args: readonly unknown[]) => unknown)(...args) });
  });
  const end = (): void => {
    calls.setFaults({ links: [], syncDelayMs: 0 });
    // A member that is still opening its data has no handler for the signal.
    if (!process.emit('SIGTERM', 'SIGTERM')) process.exit(1);
  };
  if (process.connected) process.once('disconnect', end);
  else end();
  // The channel must not keep the process alive after a failed start.
  process.channel?.unref();

  return async (options) => {
    running = null;
    running = await startMemberOn((envOptions) => {
      env = new FaultyEnv(envOptions);
      env.setFaults(faults);
      return env;
    }, options);
    running.ready.then(
      () => tellParent(SERVES),
      () => {},
    );
    return running;
  };
}

function tellParent(message: MemberReply | typeof SERVES): void {
  // The callback takes the error if the parent has gone.
  process.send?.(message, () => {});
}

function reportOf({ member }: RunningMember): MemberReport {
  const { leader, isLearner, raftTerm, raftIndex, raftAppliedIndex } = member.status();
  return {
    id: hex(member.memberId),
    clusterId: hex(member.clusterId),
    leaderId: leader === 0n ? null : hex(leader),
    isLearner,
    term: raftTerm,
    revision: member.revision,
    raftIndex,
    appliedIndex: raftAppliedIndex,
    members: member.members().map(({ id, name, peerUrls, isLearner }) => ({ id: hex(id), name, peerUrls, isLearner })),
  };
}
