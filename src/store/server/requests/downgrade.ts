import { compareVersions, minorPlus } from '../../../base/release/versions.js';
import type { Completion } from '../api.js';
import { refusal } from '../errors.js';
import type { ClusterVersion } from '../state/cluster-version.js';
import { DowngradeAction, downgradeRefusal } from '../state/downgrade.js';
import type { ReadRequests } from './reads.js';

export interface DowngradeParts {
  readonly clusterVersion: ClusterVersion;
  readonly reads: ReadRequests;
  /** maintenance/version-monitor.ts */
  readonly versions: {
    highest(): string | null;
    hasOlderKeel(): boolean;
    setVersion(version: string, done: Completion<unknown>): void;
    setDowngrade(target: string | null, done: Completion<unknown>): void;
  };
}

/**
 * Handles Maintenance.Downgrade, and responds with the cluster's previous version as major.minor. Unlike etcd, it responds only
 * once the version has changed, so that the next snapshot has the new version. If this member stops before that, the leader
 * lowers the version.
 */
export function downgrade(
  parts: DowngradeParts,
  { action, version }: { readonly action: number; readonly version: string },
  done: Completion<string>,
): void {
  const { clusterVersion, versions, reads } = parts;
  if (!(Object.values(DowngradeAction) as number[]).includes(action)) return done.fail(refusal('ERR_UNKNOWN_METHOD'));
  const then = (ok: () => void): Completion<unknown> => ({ ok, fail: (err) => done.fail(err) });
  reads.whenCurrent(done, () => {
    const { decided, downgradeTo } = clusterVersion;
    const respond = (): void => done.ok(minorPlus(decided ?? '', 0).slice(0, -2));
    if (action === DowngradeAction.CANCEL) {
      if (downgradeTo === null) return respond();
      if (versions.hasOlderKeel()) return done.fail(refusal('ERR_DOWNGRADE_OLDER_KEEL'));
      const before = minorPlus(downgradeTo, 1);
      const raise = (): void => {
        const highest = versions.highest();
        const mayRise = before !== '' && highest !== null && compareVersions(highest, before) >= 0;
        if (mayRise && clusterVersion.decided === downgradeTo) versions.setVersion(before, then(respond));
        else respond();
      };
      return versions.setDowngrade(null, then(raise));
    }
    const refused = downgradeRefusal(version, decided) ?? (downgradeTo === null ? null : 'ERR_DOWNGRADE_IN_PROCESS');
    if (refused !== null) return done.fail(refusal(refused));
    if (versions.hasOlderKeel()) return done.fail(refusal('ERR_DOWNGRADE_OLDER_KEEL'));
    if (action === DowngradeAction.VALIDATE) return respond();
    const target = minorPlus(version, 0);
    const lower = (): void => versions.setVersion(target, then(respond));
    versions.setDowngrade(target, then(lower));
  });
}
