import { afterEach } from 'vitest';
import type { RunningMember, StartOptions } from '../../../src/index.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { Members } from '../../support/servers/members.js';

/** Lets a member handle a fatal error as it does for users, where `Members` would pass an `onFatal` that fails the test. */
export const DEFAULT_ON_FATAL = { onFatal: undefined } as unknown as StartOptions;

/** Gives each test of the file a folder, and stops the members that it started there. */
export function useMembers() {
  const members = new Members();
  afterEach(() => members.dispose());
  const start = (name: string, options: StartOptions = {}) =>
    members.start({ ...options, config: { name, ...options.config } }, name);
  return { path: members.path, start };
}

/** Runs keelctl until it succeeds, since an election may fail a call. @returns its output */
export async function ctl(member: RunningMember, ...args: string[]): Promise<string> {
  await member.ready;
  for (let left = 5; ; left--) {
    const { code, out, err } = await runKeelctl({ args: ['--endpoints', member.clientUrls[0]!, ...args] });
    if (code === 0) return out;
    if (left === 0) throw new Error(err);
  }
}
