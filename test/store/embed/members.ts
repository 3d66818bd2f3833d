import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach } from 'vitest';
import { nullLogger } from '../../../src/base/util/log.js';
import type { RunningMember, StartOptions } from '../../../src/index.js';
import { startMember } from '../../../src/index.js';
import { runKeelctl } from '../../support/ctl.js';

/** Gives each test of the file a folder, and stops the members that it started there. */
export function useMembers() {
  let dir = '';
  const running: RunningMember[] = [];
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'keel-members-'));
  });
  afterEach(async () => {
    await Promise.all(running.splice(0).map((member) => member.stop()));
    rmSync(dir, { recursive: true, force: true });
  });
  const path = (...names: string[]): string => join(dir, ...names);
  const start = async (name: string, options: StartOptions = {}): Promise<RunningMember> => {
    const member = await startMember({
      listenClientUrls: ['http://127.0.0.1:0'],
      listenPeerUrls: [],
      logger: nullLogger,
      ...options,
      config: { name, dataDir: path(name), heartbeatMs: 20, electionMs: 500, ...options.config },
    });
    running.push(member);
    return member;
  };
  return { path, start };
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
