import assert from 'node:assert/strict';
import { hashesUnderLoad } from '../../servers/cluster/contents.js';
import { corruptionChecks } from '../../servers/cluster/etcd-flags.js';
import { replaceMember } from '../../servers/cluster/membership.js';
import type { Kind } from '../../servers/cluster/options.js';
import { DEFAULT_TIMING } from '../../servers/cluster/options.js';
import { APP } from '../../servers/cluster/users.js';
import { hasVersionOfEtcd, untilVersionOfEtcd } from '../checks.js';
import type { Scenario, Step } from '../scenario.js';

export interface Move {
  /** Kinds that all members become, in turn. They begin as etcds. */
  readonly to: readonly Kind[];
  /** Members and clients speak TLS, and clients are a user with a role. */
  readonly secure: boolean;
  /** Default 50. */
  readonly clients?: number;
  /** Operations of all clients together. Default 500. */
  readonly perSecond?: number;
  /** Default 3. */
  readonly size?: number;
}

/** Replaces the members of a cluster one at a time under load. Each kind has an epoch of its own. */
export function move({ to, secure, clients = 50, perSecond = 500, size = 3 }: Move): Scenario {
  return {
    cluster: {
      ...DEFAULT_TIMING,
      kind: 'etcd',
      size,
      flags: corruptionChecks(),
      ...(secure && { tls: 'both', users: true }),
    },
    traffic: { clients, intervalMs: (1000 * clients) / perSecond, deadlineMs: 5000, ...(secure && { user: APP }) },
    beforeEpoch: [untilVersionOfEtcd],
    faults: to.map(replaceAllWith),
    checks: [hasVersionOfEtcd],
    cyclesPerEpoch: 1,
    acknowledgedPerCycle: 5 * perSecond,
  };
}

function replaceAllWith(kind: Kind): Step {
  return async (scene) => {
    const { cluster, epoch } = scene;
    for (const [i, name] of cluster.names.entries()) {
      await replaceMember(cluster, name, `${epoch}${kind[0]}${i}`, kind);
      const hashes = await hashesUnderLoad(cluster);
      assert(hashes.length === 1, `after ${name} was replaced, members have the hashes ${hashes.join(', ')}`);
      await hasVersionOfEtcd(scene);
    }
  };
}
