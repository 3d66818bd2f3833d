import { hex } from '../../../base/util/bytes/hex.js';
import type { Catalog } from '../../../store/embed/offline.js';
import { listHistories, verifyNewest } from '../../../store/embed/offline.js';
import { withEnv } from '../../offline/env.js';
import { finish } from '../../offline/open-backup.js';
import { BACKUP_KEY_FILE, publicKey, secretKeys } from '../backup-key.js';
import type { Backup, Cluster } from '../cluster.js';
import type { Folder } from '../folder.js';
import type { Finding } from './finding.js';
import { failed, ok, orOk, unknown } from './finding.js';
import type { Observation, Observations } from './observe.js';
import { samplesOf } from './observe.js';

const INFO = 'keel_backup_info';
const FLAG_NAMES = { identity: BACKUP_KEY_FILE, target: '', exactTarget: '' };

export async function checkBackup(folder: Folder, { backup }: Cluster, observed: Observations): Promise<Finding[]> {
  const wanted = backup && { ...backup, encryptTo: (await publicKey(folder)) ?? backup.encryptTo };
  const problems = observed.members.flatMap((member) => settingsOf(member, wanted));
  if (backup === undefined)
    return orOk(problems, 'Neither the directory nor the cluster has a backup. To add one, use --backup-url.');
  // Use only the current key, since the operator may delete the former ones.
  const newest = await readNewest(backup.url, secretKeys(folder).slice(0, 1), observed).catch((err: Error) =>
    unknown(`The backup cannot be read from here: ${err.message}`),
  );
  return [...problems, ...troubleOf(observed), newest];
}

/** Reports what the backup's files cannot show. */
function troubleOf({ members, isBackupLate }: Observations): Finding[] {
  const findings: Finding[] = [];
  if (isBackupLate)
    findings.push(failed("Writes from before this check are not in the backup yet. The leader's log says why."));
  if (members.flatMap((member) => samplesOf(member, 'keel_restore_missed')).some(({ value }) => value > 0)) {
    findings.push(
      failed(
        'The cluster runs without the data that it should have restored. See KeelRestoreMissed in docs/store/monitoring.md.',
      ),
    );
  }
  return findings;
}

/** The files show only the settings of the member that uploads now. Any other member may be the next to upload. */
function settingsOf(member: Observation, backup: Backup | undefined): Finding[] {
  const { name, metrics } = member;
  if (metrics instanceof Error) return [unknown(`The backup settings of ${name} were not seen.`)];
  const [info] = samplesOf(member, INFO);
  if (backup === undefined)
    return info !== undefined
      ? [failed(`${name} has a backup that the directory lacks. Name it with --backup-url.`)]
      : [];
  if (info === undefined) return [failed(`${name} runs without backup-url. Add it to its keel.yaml, and restart it.`)];
  const { url = '', key_suffixes: suffixes = '' } = info.labels;
  if (url.replace(/\/+$/, '') !== backup.url.replace(/\/+$/, ''))
    return [failed(`${name} backs up to ${url}, and the directory has ${backup.url}.`)];
  if (suffixes.split(',').some((suffix) => suffix !== '' && backup.encryptTo.endsWith(suffix))) return [];
  return [
    failed(
      `${name} does not encrypt to the key in ${BACKUP_KEY_FILE}. If that file is current, set "backup-encrypt-to: ${backup.encryptTo}" on its machine, and restart it.`,
    ),
  ];
}

async function readNewest(
  url: string,
  identities: readonly string[],
  { members, header }: Observations,
): Promise<Finding> {
  if (identities.length === 0)
    return unknown(`${BACKUP_KEY_FILE} is missing or has no key, so the backup was not opened.`);
  if (header === undefined)
    return unknown('No member serves, so the backup cannot be compared with the cluster. Use "keelutl backup verify".');
  const reported = members.flatMap((member) => samplesOf(member, INFO)).map(({ labels }) => labels.history);
  // Without the metrics of any member, the history is found by the cluster's ID in its name.
  const isOurs = (name: string): boolean =>
    reported.length > 0 ? reported.includes(name) : name.includes(`-${hex(header.clusterId)}-`);
  return withEnv(async (env) => {
    const store = env.openObjects(url, {});
    try {
      const history = (await finish(listHistories(store))).findLast(isOurs);
      if (history === undefined)
        return unknown(
          `Seen from this machine, ${url} has no backup of this cluster. Check the mount, or the variables for S3.`,
        );
      const archive = { store, packer: env.packer, identities, flagNames: FLAG_NAMES };
      return judge((await finish(verifyNewest(archive, history))).checked, header.revision);
    } finally {
      store.close();
    }
  });
}

function judge({ ranges, newest, newestUnencrypted, problems }: Catalog, revision: number): Finding {
  const end = ranges.at(-1)?.to;
  const remedy = 'When all members have the right key, run "keelctl backup now".';
  if (end === undefined || end.index !== newest?.index) {
    const [problem = 'its log has a gap'] = problems;
    if (problem.includes(' cannot be read (')) return unknown(`The backup was not opened: ${problem}`);
    return failed(`The newest state cannot be restored: ${problem}. ${remedy}`);
  }
  if (newestUnencrypted !== null) return failed(`${newestUnencrypted.name} is not encrypted. ${remedy}`);
  if (end.revision < revision)
    return failed(
      `The backup ends at revision ${end.revision}, and the cluster has ${revision}. The leader's log says why.`,
    );
  return ok(`${BACKUP_KEY_FILE} opens the newest snapshot and the log after it, up to revision ${end.revision}.`);
}
