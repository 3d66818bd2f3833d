/** Members in the process of the test. For members as real processes, see cluster.ts. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { RunningMember, StartOptions } from '../../../src/index.js';
import { startMember } from '../../../src/index.js';

/** Nobody can depose a member that is alone, and a short election timeout lets it grant leases of one second. */
const ALONE = { heartbeatMs: 20, electionMs: 200 };
/** A leader hands over when its disk hangs for half of the election timeout, and a vote must be synced within the whole. */
const WITH_PEERS = { heartbeatMs: 50, electionMs: 2000 };

/** Members that share a temporary folder and a log. */
export class Members {
  log: LogLine[] = [];
  readonly #running: RunningMember[] = [];
  #dir: string | undefined;

  /** Returns a path in the folder, which is made at the first use. */
  readonly path = (...names: string[]): string => {
    this.#dir ??= mkdtempSync(join(tmpdir(), 'keel-members-'));
    return join(this.#dir, ...names);
  };

  /**
   * Starts a member, by default with a free port for clients and no port for peers. Does not wait until it is ready.
   * @param folder its data directory, below the shared folder
   */
  readonly start = async (options: StartOptions = {}, folder = options.config?.name ?? 'data') => {
    const { config = {} } = options;
    const hasPeers = (config.initialCluster?.length ?? 0) > 1 || options.discoverySrv !== undefined;
    const member = await startMember({
      listenClientUrls: ['http://127.0.0.1:0'],
      logger: memoryLogger(this.log),
      onFatal: (err) => {
        console.error('fatal', err);
        throw err;
      },
      ...options,
      config: { ...(hasPeers ? WITH_PEERS : ALONE), dataDir: this.path(folder), listenPeerUrls: [], ...config },
    });
    this.#running.push(member);
    return member;
  };

  /** Returns the logged reasons for which connections were rejected. */
  refusals(side: 'client' | 'peer' = 'client'): unknown[] {
    const msg = `rejected connection on ${side} endpoint`;
    return this.log.filter((line) => line.msg === msg).map((line) => line.fields.error);
  }

  /** Stops the members, and removes their folder. Members that start afterwards get a new folder and a new log. */
  async dispose(): Promise<void> {
    await Promise.all(this.#running.splice(0).map((member) => member.stop()));
    if (this.#dir !== undefined) rmSync(this.#dir, { recursive: true, force: true });
    this.#dir = undefined;
    this.log = [];
  }
}
