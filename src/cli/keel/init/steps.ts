/** What `keel init` prints: sentences at the margin, and commands for a POSIX shell indented by four spaces. */
import { BROWSER_PASSWORD } from './certificates.js';
import type { Cluster, Member } from './cluster.js';
import { bracketed, clientUrl, endpoints, named, namesOf } from './cluster.js';
import type { Folder } from './folder.js';
import { memberFolder, OPERATOR, userFolder } from './folder.js';
import { commonSettings, differingKeys, hasSetting, memberConfig, peerUrlsIn } from './member-config.js';
import { backupPathOf, shellWord } from './names.js';
import type { Options, Plan } from './plan.js';

/** A learner is not healthy, so this also waits until new members vote. */
const WAIT_FOR_ALL = 'until keelctl endpoint health; do sleep 1; done';

const UPGRADE = `Keel 0.5.0 wrote this folder. Its members now follow a list, so that a machine that is installed again rejoins the cluster.
First install this version of Keel on every machine, and check that "keelctl member list" shows no member that the folder lacks.
Each member restarts once, when install.sh gives it the list.`;

/** The commands follow from the arguments, and not from what has changed. So repeating an interrupted run prints them again. */
export function steps(folder: Folder, options: Options, plan: Plan): string {
  const { cluster } = plan;
  const changesMembers = options.machines.length > 0 || options.removals.length > 0;
  const changesBackup = options.backupUrl !== undefined;
  const hasArguments = changesMembers || changesBackup || options.renews || options.users.length > 0;
  const toInstall = cluster.members.filter(({ name }) => !hasArguments || named(options.machines, name) !== undefined);
  const others = cluster.members.filter((member) => !toInstall.includes(member));
  const leaving = cluster.removed.filter(({ name }) => options.removals.includes(name));
  const installsAll = others.length === 0;
  const paragraphs = [
    step(
      `Run all commands in one shell. The folder ${OPERATOR}/ has the secrets: keep a copy, and give it to nobody.`,
      [`cd ${shellWord(folder.dir)}`, `. ${OPERATOR}/keelctl.env`],
    ),
    ...(options.renews ? renewal(plan, others) : []),
    ...moveWarning(plan),
    ...(plan.upgrades ? [UPGRADE] : []),
    ...(changesMembers || changesBackup ? missingSettings(folder, plan) : []),
    ...(changesMembers || plan.upgrades ? newList(leaving, others) : []),
    ...plan.added.flatMap((member) => editsOfOthers(folder, cluster, member)),
    ...installation(cluster, toInstall),
    ...leaving.map((member) => removal(folder, member)),
    ...(installsAll ? [step('Check that authentication is on.', ['keelctl auth status'])] : []),
    ...[...new Set(options.users)].flatMap((name) => user(cluster, name)),
    ...(installsAll || changesBackup ? backupCheck(cluster) : []),
    ...(installsAll ? webUi(cluster) : []),
    ...(installsAll || changesMembers ? sizeWarning(cluster) : []),
    ...expiry(plan),
  ];
  // Several steps can have the same precondition.
  return `${[...new Set(paragraphs)].filter((text) => text !== '').join('\n\n')}\n`;
}

/** Returns empty text if there are no commands. */
function step(sentence: string, commands: readonly string[]): string {
  if (commands.length === 0) return '';
  return [sentence, ...commands.map((command) => `    ${command}`)].join('\n');
}

function install({ name, host }: Member, option = ''): string {
  const dir = memberFolder(name);
  return `scp -rp ${dir} ${shellWord(`root@${bracketed(host)}:`)} && ssh root@${host} sh ${dir}/install.sh${option}`;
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
  const keepsQuorum = 2 * moved.length < cluster.members.length - added.length;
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
  const isWorthCopying = (key: string): boolean =>
    !key.startsWith('initial-') && !common.some((line) => line.startsWith(`${key}:`));
  const others = cluster.members.filter((other) => other !== member);
  const edited = others.flatMap((other) => differingKeys(folder.configOf(other.name), memberConfig(cluster, other)));
  const keys = [...new Set(edited)].filter(isWorthCopying).map((key) => JSON.stringify(key));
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
  return [
    [`Put these lines into ${files}, and into /etc/keel/keel.yaml on those machines:`, ...lines].join('\n'),
    ...backupNeeds(cluster),
    step(`Then restart ${namesOf(unmoved)}. Each command returns when its member serves again.`, unmoved.map(restart)),
  ];
}

function renewal({ users }: Plan, installed: readonly Member[]): string[] {
  const folders = users.map(userFolder);
  const commands = installed.map((member) => install(member, ' --renew'));
  return [
    step('Give the members their new certificates. They load them without a restart.', commands),
    ...(folders.length === 0 ? [] : [`Give the users their folders again: ${folders.join(', ')}.`]),
    `If you use the web UI, import ${OPERATOR}/browser.p12 again. Its password is "${BROWSER_PASSWORD}".`,
  ];
}

function user(cluster: Cluster, name: string): string[] {
  return [
    step(`Add the user ${name}, who may read and write the keys below ${name}/. Change that prefix as you need.`, [
      `keelctl user add ${name} --no-password`,
      `keelctl role add ${name}`,
      `keelctl role grant-permission ${name} readwrite ${name}/ --prefix`,
      `keelctl user grant-role ${name} ${name}`,
    ]),
    `Give ${name} the folder ${userFolder(name)}, and the endpoints ${endpoints(cluster)}`,
  ];
}

function backupNeeds({ backup }: Cluster): string[] {
  if (backup === undefined) return [];
  const path = backupPathOf(backup.url);
  if (path === null) return ["First put the credentials for S3 into each new s3.env in the members' folders."];
  return [`First mount the same shared directory at ${path} on every machine.`];
}

function backupCheck({ backup }: Cluster): string[] {
  if (backup === undefined) return ['The cluster has no backup. To add one, run keel init again with --backup-url.'];
  return [
    step(`Check the backup. The second command must be able to read it. Without ${OPERATOR}/backup.key, it is lost.`, [
      'keelctl backup now --command-timeout 10m',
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

function expiry({ validUntil }: Plan): string[] {
  if (!Number.isFinite(validUntil)) return [];
  const day = new Date(validUntil).toISOString().slice(0, 10);
  return [`The new certificates expire on ${day}. Before that day, run keel init again with --renew.`];
}
