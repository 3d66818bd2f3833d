import { KeelError } from '../../../client/index.js';
import type { Cluster } from '../cluster.js';
import { named, namesOf } from '../cluster.js';
import type { Folder } from '../folder.js';
import { peerUrlsIn } from '../member-config.js';
import { PASSWORD_FILE } from '../root-password.js';
import type { Finding } from './finding.js';
import { failed, orOk, unknown } from './finding.js';
import type { MemberState, Observation, Observations } from './observe.js';
import { listMismatchOf } from './observe.js';

export function checkMembers(folder: Folder, cluster: Cluster, observed: readonly Observation[]): Finding[] {
  const states = observed.flatMap(({ state }) => (state instanceof Error ? [] : [state]));
  const differences = new Set(states.flatMap((state) => differencesFrom(folder, cluster, state)));
  if (new Set(states.map(({ status }) => status.header.clusterId)).size > 1) {
    differences.add('The members belong to different clusters. See "keelctl endpoint status".');
  }
  const problems = [...[...differences].map(failed), ...observed.flatMap(problemsOf)];
  return orOk(
    problems,
    `The cluster has the directory's members, and each of them votes and serves: ${namesOf(cluster.members)}.`,
  );
}

function problemsOf(member: Observation): Finding[] {
  const { name, state, metrics } = member;
  if (state instanceof Error) {
    if (metrics instanceof Error) return [unknown(`${name} cannot be asked: ${metrics.message}`)];
    return [failed(`${name} runs, but does not serve: ${state.message}`)];
  }
  const problems = state.status.errors.map((error) => failed(`${name} reports an error: ${error}`));
  const answering = state.members.find(({ id }) => id === state.status.header.memberId);
  if (answering?.name !== name) problems.push(failed(`Another member responds at the address of ${name}.`));
  const reason = listMismatchOf(member);
  if (reason !== undefined)
    problems.push(failed(`The members differ from the list that ${name} has (${reason}). See docs/store/members.md.`));
  return problems;
}

function differencesFrom(folder: Folder, cluster: Cluster, { members }: MemberState): string[] {
  const strangers = members.filter(({ name }) => named(cluster.members, name) === undefined);
  const differences = strangers.map(
    ({ name, peerUrls }) =>
      `The cluster has the member ${name}=${peerUrls}, which the directory lacks. If the directory is an older copy, add that member with keel init.`,
  );
  for (const member of cluster.members) {
    const { name } = member;
    const actual = members.find((other) => other.name === name);
    const urls = peerUrlsIn(folder.configOf(name), member);
    if (actual === undefined)
      differences.push(`The cluster lacks the directory's member ${name}. Install it, or remove it with --remove.`);
    else if (actual.isLearner) differences.push(`${name} is still a learner.`);
    else if (String(actual.peerUrls.toSorted()) !== String(urls.toSorted())) {
      differences.push(`${name} has the peer URL ${actual.peerUrls} in the cluster, and ${urls} in the directory.`);
    }
  }
  return differences;
}

export function checkAuthentication({ members, loginError }: Observations): Finding[] {
  const states = members.flatMap(({ state }) => (state instanceof Error ? [] : [state]));
  if (states.length === 0) return [unknown('No member has said whether authentication is on.')];
  if (loginError instanceof KeelError && loginError.code === 'ERR_AUTH_FAILED') {
    return [
      failed(
        `Root's password is not the one in ${PASSWORD_FILE}. Run "keelctl user passwd root", or correct that file.`,
      ),
    ];
  }
  if (loginError !== null) return [unknown(`Root's password could not be tried: ${loginError.message}`)];
  const isOn = states.every(({ hasAuthentication }) => hasAuthentication);
  return orOk(
    isOn ? [] : [failed('Authentication is off. Turn it on with "keelctl auth enable".')],
    'Authentication is on.',
  );
}
