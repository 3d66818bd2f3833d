import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import type { MemberConfig, RunningMember, StartOptions } from '../../../../src/index.js';
import { Members } from '../../../support/servers/members.js';
import { until } from '../../../support/time/until.js';

/** A member in this process that is ready, and whose folder is removed with it. */
export interface TestMember {
  readonly keel: RunningMember;
  /** host:port */
  readonly endpoint: string;
  readonly log: LogLine[];
  /** Stops it and starts it again on the same folder; the port may be another. */
  restart(): Promise<TestMember>;
  stop(): Promise<void>;
}

export function startTestMember(
  config: Partial<MemberConfig> = {},
  options: Omit<StartOptions, 'config'> = {},
): Promise<TestMember> {
  const members = new Members();
  const start = async (): Promise<TestMember> => {
    const keel = await members.start({ ...options, config }).catch(async (err) => {
      await members.dispose();
      throw err;
    });
    await keel.ready;
    // After this, /version no longer changes.
    await until(() => keel.member.clientVersion.cluster !== 'not_decided', 'the cluster version');
    return {
      keel,
      endpoint: keel.clientUrls[0]!.replace('http://', ''),
      log: members.log,
      restart: () => keel.stop().then(start),
      stop: () => members.dispose(),
    };
  };
  return start();
}
