/** What `keel init` prints: sentences at the margin, and commands for a POSIX shell indented by four spaces. */
import { BROWSER_PASSWORD } from './certificates.js';
import type { Cluster, Member } from './cluster.js';
import { bracketed, clientUrl, endpoints, peerUrl } from './cluster.js';
import type { Folder } from './folder.js';
import { memberFolder, OPERATOR, userFolder } from './folder.js';
import { commonSettings, differingKeys, hasSetting, memberConfig } from './member-config.js';
import { backupPathOf, shellWord } from './names.js';
import type { Plan, Wishes } from './plan.js';

export function steps(folder: Folder, wishes: Wishes, plan: Plan): string {
  const { cluster } = plan;
  const joining = joiningMembers(wishes, plan);
  const hasOtherWish = wishes.renews || wishes.users.length > 0 || wishes.backupUrl !== undefined;
  // Without a new wish, the run repeats the first steps, which an interrupted run has not printed.
  const starts = joining.length === 0 && (wishes.machines.length > 0 || !hasOtherWish);
  const changesSettings = joining.length > 0 || wishes.backupUrl !== undefined;
  const paragraphs = [
    step(
      `Run all commands in one shell. The folder ${OPERATOR}/ has the secrets: keep a copy, and give it to nobody.`,
      [`cd ${shellWord(folder.dir)}`, `. ${OPERATOR}/keelctl.env`],
    ),
    ...(wishes.renews ? renewal(plan, joining) : []),
    ...(changesSettings ? missingSettings(folder, cluster) : []),
    ...(starts ? start(cluster) : []),
    ...joining.flatMap((member) => join(folder, cluster, member)),
    ...[...new Set(wishes.users)].flatMap((name) => user(cluster, name)),
    ...(starts || wishes.backupUrl !== undefined ? backupCheck(cluster) : []),
    ...(starts ? webUi(cluster) : []),
    ...(starts || joining.length > 0 ? sizeWarning(cluster) : []),
    ...expiry(plan),
  ];
  // Several steps can have the same precondition.
  return `${[...new Set(paragraphs)].join('\n\n')}\n`;
}

/** The new members. If there are none, the run repeats an earlier one, and prints the steps of the members that it names again. */
function joiningMembers({ machines }: Wishes, { cluster, added }: Plan): Member[] {
  const named = cluster.members.filter((member) => machines.some(({ name }) => name === member.name));
  return (added.length > 0 ? added : named).filter(({ joins }) => joins);
}

function step(sentence: string, commands: readonly string[]): string {
  return [sentence, ...commands.map((command) => `    ${command}`)].join('\n');
}

function install({ name, host }: Member, option = ''): string {
  const dir = memberFolder(name);
  return `scp -rp ${dir} ${shellWord(`root@${bracketed(host)}:`)} && ssh root@${host} sh ${dir}/install.sh${option}`;
}

function start(cluster: Cluster): string[] {
  const founders = cluster.members.filter(({ joins }) => !joins);
  return [
    ...backupNeeds(cluster),
    step(
      'Install and start the members. Each machine needs systemd, Node and /usr/local/bin/keel.',
      founders.map((member) => install(member)),
    ),
    step('Wait for the cluster, and turn on authentication.', [
      'until keelctl endpoint health; do sleep 1; done',
      `keelctl user add root --interactive=false <${OPERATOR}/root.password`,
      'keelctl auth enable',
    ]),
  ];
}

function join(folder: Folder, cluster: Cluster, member: Member): string[] {
  const url = shellWord(peerUrl(member));
  // A cluster refuses a new member for a few seconds after any start, and a change that times out may have been applied.
  const add = `until keelctl member list | grep -F ${url}; do keelctl member add ${member.name} --learner --peer-urls ${url} || sleep 1; done`;
  const wait = `until keelctl member list | grep -F ${shellWord(`${clientUrl(member)}, false`)}; do sleep 1; done`;
  return [
    ...editsOfOthers(folder, cluster, member),
    ...backupNeeds(cluster),
    step(`Add ${member.name} to the running cluster, start it, and wait until it votes.`, [add, install(member), wait]),
  ];
}

function editsOfOthers(folder: Folder, cluster: Cluster, member: Member): string[] {
  const common = commonSettings(cluster).flatMap(({ lines }) => lines);
  const isWorthCopying = (key: string): boolean =>
    !key.startsWith('initial-') && !common.some((line) => line.startsWith(`${key}:`));
  const others = cluster.members.filter((other) => other !== member);
  const edited = others.flatMap((other) => differingKeys(configOf(folder, other), memberConfig(cluster, other)));
  const keys = [...new Set(edited)].filter(isWorthCopying).map((key) => JSON.stringify(key));
  if (keys.length === 0) return [];
  return [
    `You have changed ${keys.join(', ')} for other members. Do the same in ${memberFolder(member.name)}/keel.yaml.`,
  ];
}

function configOf(folder: Folder, { name }: Member): string {
  return folder.read(`${memberFolder(name)}/keel.yaml`) ?? '';
}

/** No run changes a keel.yaml, so the operator has to. */
function missingSettings(folder: Folder, cluster: Cluster): string[] {
  const lines = commonSettings(cluster).flatMap((settings) => settings.lines);
  const behind = cluster.members.filter((member) => lines.some((line) => !hasSetting(configOf(folder, member), line)));
  if (behind.length === 0) return [];
  const files = behind.map(({ name }) => `${memberFolder(name)}/keel.yaml`).join(', ');
  const restart = (member: Member): string => `${install(member)} && ssh root@${member.host} systemctl restart keel`;
  return [
    [`Put these lines into ${files}, and into /etc/keel/keel.yaml on those machines:`, ...lines].join('\n'),
    ...backupNeeds(cluster),
    step('Then restart those members. Each command returns when its member serves again.', behind.map(restart)),
  ];
}

function renewal({ cluster, users }: Plan, joining: readonly Member[]): string[] {
  const installed = cluster.members.filter((member) => !joining.includes(member));
  const folders = users.map(userFolder);
  return [
    step(
      'Give the members their new certificates. They load them without a restart.',
      installed.map((member) => install(member, ' --renew')),
    ),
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
