import type { CheckRestartResponse } from '../../../base/wire/index.js';
import type { Folder } from '../folder.js';
import type { Finding } from './finding.js';
import { failed, orOk, unknown } from './finding.js';
import type { Observation } from './observe.js';
import { askAboutRestart } from './observe.js';

/** Only a member can try its restart: the files are on its machine, and its peers accept its certificate only from its address. */
export async function checkRestarts(folder: Folder, observed: readonly Observation[]): Promise<Finding[]> {
  const serving = observed.filter(({ state }) => !(state instanceof Error)).map(({ name }) => name);
  const problems = await Promise.all(
    observed.map(({ name, url }) => {
      if (!serving.includes(name))
        return unknown(`${name} does not serve, so it was not asked whether it could restart.`);
      return askAboutRestart(url, folder).then(
        (response) => problemsOf(name, response, serving),
        (err: Error) => unknown(`${name} has not said whether it could restart: ${err.message}`),
      );
    }),
  );
  return orOk(
    problems.flat(),
    'Each member can load its settings and its TLS files, and connect to its peers with them.',
  );
}

function problemsOf(name: string, response: CheckRestartResponse, serving: readonly string[]): Finding[] {
  const { error, unreachable, untried } = response;
  if (error !== '') return [failed(`Do not restart ${name} until this is corrected on its machine: ${error}`)];
  // A peer that is down has findings of its own, and says nothing about this member.
  const problems = unreachable
    .filter((peer) => serving.includes(peer.name))
    .map((peer) =>
      failed(
        `${name} cannot open a new connection to ${peer.name}, so restart neither: ${peer.error}. ` +
          `Check their peer certificates, the network, and the log of ${peer.name}.`,
      ),
    );
  if (untried.length > 0)
    problems.push(unknown(`${name} has new settings that only a restart can try: ${untried.join(', ')}.`));
  return problems;
}
