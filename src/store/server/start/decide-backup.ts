/** Keeps empty members from founding a cluster while their backup may have its keys (DESIGN.md, "Founding beside a backup"). */
import type { BackupFacts, Decision, DiscoveryState, Flags } from './facts.js';
import { foundingOf, hasMember, hasRun } from './identity.js';

/**
 * Replaces the decision to found a cluster with etcd's IDs by a wait, unless that cluster has served already. A cluster that is founded
 * from volumes needs no check here, because no member has offered its volume before its backup was clear.
 */
export function awaitBackup(decision: Decision, { peers, backup }: DiscoveryState, flags: Flags): Decision {
  if (typeof decision === 'string' || decision.kind !== 'found' || decision.founders.length > 0) return decision;
  const reason = backupObstacle(backup, flags);
  if (reason === null) return decision;
  const own = foundingOf(flags);
  const hasServed = peers.some(({ response }) => response && hasMember(response, own) && response.members.some(hasRun));
  return hasServed ? decision : { kind: 'ask', reason };
}

/** Says why the backup forbids an empty cluster, and names the ways out; null if it allows one. */
export function backupObstacle(backup: BackupFacts, { backupUrl, autoRejoin }: Flags): string | null {
  if (backup.state === 'clear') return null;
  if (backup.state === 'written') {
    const restoreFlags = `--restore-from=${backupUrl}${autoRejoin ? '' : ' --auto-rejoin'}`;
    return (
      'the backup has the keys of an earlier cluster, so no empty cluster is started; bring the volumes with the data back, ' +
      `or restore the backup with ${restoreFlags} on all members ("Restoring a backup" in the runbook), ` +
      `or start empty on purpose with --backup-ignore-history=${backup.histories.join()} on all members`
    );
  }
  const cause = backup.state === 'failed' ? `cannot be listed (${backup.error})` : 'has not been listed yet';
  return (
    `the backup at ${backupUrl} ${cause}, and may have the keys of an earlier cluster; repair the access to it, ` +
    'or bring the volumes with the data back, or start empty on purpose without the --backup-* settings, and add them afterwards'
  );
}
