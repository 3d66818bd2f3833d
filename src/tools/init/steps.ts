/** What `keel init` prints: sentences at the margin, and commands for a POSIX shell indented by four spaces. */

import { majority } from '../../base/util/majority.js';
import { shellWord } from '../../base/util/text/shell-word.js';
import { BACKUP_KEY_FILE, secretKeys } from './backup-key.js';
import { caRound, nextRound } from './ca-steps.js';
import { BROWSER_PASSWORD } from './certificates.js';
import type { Cluster, Member } from './cluster.js';
import { clientUrl, endpoints, named, namesOf } from './cluster.js';
import { earliestInFolder, expiryText } from './expiry.js';
import type { Folder } from './folder.js';
import { memberFolder, OPERATOR, userFolder } from './folder.js';
import { commonSettings, differingKeys, hasSetting, listIn, memberConfig, peerUrlsIn } from './member-config.js';
import { backupPathOf } from './names.js';
import type { Options, Plan } from './plan.js';
import { handOver, IMPORT_AGAIN, install, step, WAIT_FOR_ALL } from './step.js';

const REBUILT = `Directories of members were missing, and have been written anew, without your edits. If ${OPERATOR}/ is a copy, it may lack later changes.
So first compare its members with "keelctl member list", and repeat those changes with keel init.`;

const OTHER_KEY = `Members encrypt to another key than that of ${BACKUP_KEY_FILE}. If theirs is the right one, put it into that file, and run keel init again.`;

const UPGRADE = `Keel 0.5.0 wrote this directory. Its members now follow a list, so that a machine that is installed again rejoins the cluster.
First install this version of Keel on every machine, and check that "keelctl member list" shows no member that the directory lacks.
Each member restarts once, when install.sh gives it the list.`;

/** The commands follow from the arguments, and not from what has changed. So repeating an interrupted run prints them again. */
export function steps(folder: Folder, options: Options, plan: Plan): string {
  const { cluster } = plan;
  const changesMembers = options.machines.length > 0 || options.removals.length > 0;
  const changesBackup = options.backupUrl !== undefined;
  const caChange = options.caRound === undefined ? undefined : cluster.caChange;
  const changesKey = plan.changesKey || (caChange?.round === 1 && caChange.recovers);
  const hasArguments =
    caChange !== undefined || changesMembers || changesBackup || options.renews || options.users.length > 0;
  const toInstall = cluster.members.filter(({ name }) => !hasArguments || named(options.machines, name) !== undefined);
  const others = cluster.members.filter((member) => !toInstall.includes(member));
  const leaving = cluster.removed.filter(({ name }) => options.removals.includes(name));
  const installsAll = others.length === 0;
  const paragraphs = [
    step(
      `Run all commands in one shell. The directory ${OPERATOR}/ has the secrets: keep a copy, and give it to nobody.`,
      [`cd ${shellWord(folder.dir)}`, `. ${OPERATOR}/keelctl.env`],
    ),
    ...(plan.rebuilds ? [REBUILT] : []),
    ...(caChange === undefined ? [] : caRound(plan, caChange)),
    ...(options.renews ? renewal(plan, others) : []),
    ...moveWarning(plan),
    ...(plan.upgrades ? [UPGRADE] : []),
    ...(changesKey ? newKey(cluster) : []),
    ...(plan.added.length > 0 ? absentKey(folder, cluster) : []),
    ...(changesMembers || changesBackup || changesKey ? missingSettings(folder, plan) : []),
    ...(changesMembers || plan.upgrades || changesKey ? newList(leaving, others) : []),
    ...plan.added.flatMap((member) => editsOfOthers(folder, cluster, member)),
    ...installation(cluster, toInstall),
    ...leaving.map((member) => removal(folder, member)),
    ...(installsAll ? [step('Check that authentication is on.', ['keelctl auth status'])] : []),
    ...[...new Set(options.users)].flatMap((name) => user(cluster, name)),
    ...(installsAll || changesBackup || changesKey ? backupCheck(cluster) : []),
    ...(installsAll ? webUi(cluster) : []),
    ...(installsAll || changesMembers ? sizeWarning(cluster) : []),
    ...expiry(folder, cluster),
    ...nextRound(cluster),
    step(`Check that the cluster agrees with this directory. Then update your copy of ${OPERATOR}/.`, [
      'keel init . --check',
    ]),
  ];
  // Several steps can have the same precondition.
  return `${[...new Set(paragraphs)].filter((text) => text !== '').join('\n\n')}\n`;
}

/**
 * All running voters must have the same list, also those that leave. They come first: if one has to restart for its list, the others
 * must not remove it meanwhile.
 */
function newList(leaving: readonly Member[], staying: readonly Member[]): string[] {
  const give = (members: readonly Member[], advice = ''): string => {
    const commands = members.map((member) => install(member, ' --members'));
    return step(`Give ${namesOf(members)} the list of members.${advice}`, commands);
  };
  return [give(leaving, ' Skip a machine that is gone.'), give(staying)];
}

function moveWarning({ cluster, added, moved }: Plan): string[] {
  if (moved.length === 0) return [];
  const sizeBefore = cluster.members.length - added.length;
  const keepsQuorum = sizeBefore - moved.length >= majority(sizeBefore);
  const data = keepsQuorum
    ? 'The new machine gets the data from the other members.'
    : 'Then copy /etc/keel and /var/lib/keel to the new machine, owned by the user keel: the cluster needs that data.';
  return [
    `The host of ${namesOf(moved)} has changed, so give the clients the endpoints ${endpoints(cluster)}
If a new host is another machine, first run "systemctl disable --now keel" on the old machine.
${data}`,
  ];
}

function installation(cluster: Cluster, members: readonly Member[]): string[] {
  if (members.length === 0) return [];
  return [
    ...backupNeeds(cluster),
    step(
      `Install and start ${namesOf(members)}, and wait until all members vote. Each machine needs systemd, Node and /usr/local/bin/keel.`,
      [...members.map((member) => install(member)), WAIT_FOR_ALL],
    ),
  ];
}

function removal(folder: Folder, member: Member): string {
  const { name, host } = member;
  const url = shellWord(peerUrlsIn(folder.configOf(name), member)[0]!);
  const commands = step(
    `Stop ${name}, and wait until the cluster has removed it. If its machine is gone, skip the first command.`,
    [
      `${WAIT_FOR_ALL} && ssh root@${host} systemctl disable --now keel`,
      `until list=$(keelctl member list) && ! echo "$list" | grep -F ${url}; do sleep 1; done`,
    ],
  );
  return `${commands}\nThen delete ${memberFolder(name)} here and on its machine. The machine also has keys and data in /etc/keel and /var/lib/keel.`;
}

function editsOfOthers(folder: Folder, cluster: Cluster, member: Member): string[] {
  const common = commonSettings(cluster).flatMap(({ lines }) => lines);
  // `missingSettings` names the common settings that a member lacks.
  const isWorthCopying = (key: string, config: string): boolean =>
    !key.startsWith('initial-') && !common.some((line) => line.startsWith(`${key}:`) && !hasSetting(config, line));
  const others = cluster.members.filter((other) => other !== member);
  const edited = others.flatMap((other) => {
    const config = folder.configOf(other.name);
    return differingKeys(config, memberConfig(folder, cluster, other)).filter((key) => isWorthCopying(key, config));
  });
  const keys = [...new Set(edited)].map((key) => JSON.stringify(key));
  if (keys.length === 0) return [];
  return [
    `You have changed ${keys.join(', ')} for other members. Do the same in ${memberFolder(member.name)}/keel.yaml.`,
  ];
}

/** No run changes these settings in an existing keel.yaml, so the operator has to. */
function missingSettings(folder: Folder, { cluster, moved }: Plan): string[] {
  const lines = commonSettings(cluster).flatMap((settings) => settings.lines);
  const behind = cluster.members.filter((member) =>
    lines.some((line) => !hasSetting(folder.configOf(member.name), line)),
  );
  if (behind.length === 0) return [];
  const files = behind.map(({ name }) => `${memberFolder(name)}/keel.yaml`).join(', ');
  // A member with a new host restarts in a later step, when the others know that host.
  const unmoved = behind.filter((member) => !moved.includes(member));
  const restart = (member: Member): string => `${install(member)} && ssh root@${member.host} systemctl restart keel`;
  const hasOtherKey = behind.some(({ name }) => {
    const keys = listIn(folder.configOf(name), 'backup-encrypt-to');
    return cluster.backup !== undefined && keys.length > 0 && !keys.includes(cluster.backup.encryptTo);
  });
  return [
    ...(hasOtherKey ? [OTHER_KEY] : []),
    [`Put these lines into ${files}, and into /etc/keel/keel.yaml on those machines:`, ...lines].join('\n'),
    ...backupNeeds(cluster),
    step(`Then restart ${namesOf(unmoved)}. Each command returns when its member serves again.`, unmoved.map(restart)),
  ];
}

function renewal({ users }: Plan, installed: readonly Member[]): string[] {
  const commands = installed.map((member) => install(member, ' --renew'));
  return [
    step('Give the members their new certificates. They load them without a restart.', commands),
    ...handOver(users),
    IMPORT_AGAIN,
  ];
}

function user(cluster: Cluster, name: string): string[] {
  return [
    'A program that speaks HTTP and JSON connects with http.crt and http.key, and logs in by password. For its user, leave out --no-password.',
    step(`Add the user ${name}, who may read and write the keys below ${name}/. Change that prefix as you need.`, [
      `keelctl user add ${name} --no-password`,
      `keelctl role add ${name}`,
      `keelctl role grant-permission ${name} readwrite ${name}/ --prefix`,
      `keelctl user grant-role ${name} ${name}`,
    ]),
    `Give ${name} the directory ${userFolder(name)}, and the endpoints ${endpoints(cluster)}`,
  ];
}

function backupNeeds({ backup }: Cluster): string[] {
  if (backup === undefined) return [];
  const path = backupPathOf(backup.url);
  if (path === null) return ["First put the credentials for S3 into each new s3.env in the members' directories."];
  return [`First mount the same shared directory at ${path} on every machine.`];
}

function newKey({ backup }: Cluster): string[] {
  if (backup === undefined) return [];
  return [
    `${BACKUP_KEY_FILE} has a new key. Each member restarts once, when install.sh gives it that key with its list.
Older backups cannot be read with the new key, so it restores nothing until the snapshot below is complete.`,
  ];
}

function absentKey(folder: Folder, { backup }: Cluster): string[] {
  if (backup === undefined || secretKeys(folder).length > 0) return [];
  return [
    `${BACKUP_KEY_FILE} is missing or has no key, so new members encrypt to the last key that it had, ${backup.encryptTo}.
If the backup has another key by now, first put that key into the file, and run keel init again.`,
  ];
}

function backupCheck({ backup }: Cluster): string[] {
  if (backup === undefined) return ['The cluster has no backup. To add one, run keel init again with --backup-url.'];
  const snapshot = 'keelctl backup now --command-timeout 10m';
  // `verify` would fail on the files that only a former key opens.
  if (backup.formerKeys !== undefined)
    return [step('Wait for a snapshot under the current key.', [WAIT_FOR_ALL, snapshot])];
  return [
    step(`Check the backup. The second command must be able to read it. Without ${OPERATOR}/backup.key, it is lost.`, [
      snapshot,
      `keelutl backup verify ${shellWord(backup.url)} --identity ${OPERATOR}/backup.key`,
    ]),
  ];
}

function webUi({ members }: Cluster): string[] {
  return [
    `The web UI is at ${clientUrl(members[0]!)}/ui/. Let your browser trust ${OPERATOR}/ca.crt, import ${OPERATOR}/browser.p12
with the password "${BROWSER_PASSWORD}", and log in as root with the password in ${OPERATOR}/root.password.`,
  ];
}

function sizeWarning({ members: { length } }: Cluster): string[] {
  if (length < 3) return ['With fewer than three members, the cluster stops when one machine fails.'];
  if (length % 2 === 0) return [`${length} members survive no more failures than ${length - 1}. Prefer an odd number.`];
  return [];
}

function expiry(folder: Folder, cluster: Cluster): string[] {
  const first = earliestInFolder(folder, cluster);
  return first === undefined ? [] : [expiryText(first)];
}
