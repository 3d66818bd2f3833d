/** One mutant for each rule of store/server/reconcile/DESIGN.md, and more where a rule has several parts. */
import type { ListSituation } from '../scenarios/lists/scenario.js';
import { drawnSituation } from '../scenarios/lists/scenario.js';
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const DECIDE = 'store/server/reconcile/decide.js';

function shownBy(situation: ListSituation): Pick<Mutant, 'settings' | 'needs'> {
  return {
    settings: focus([], { lists: true, members: 1, loadMs: 1 }),
    needs: ({ seed }) => drawnSituation(seed) === situation,
  };
}

function shownByActor(faultKinds: string[]): Pick<Mutant, 'settings'> {
  return { settings: focus(faultKinds, { lists: true, loadMs: 30_000, opsPerSecond: 2, faultEveryMs: 3000 }) };
}

export const LIST_MUTANTS: readonly Mutant[] = [
  {
    name: 'list-skips-bad-line',
    breaks: 'a member whose line has a typing error counts as not listed, and is removed',
    ...shownBy('a bad file changes nothing'),
    edits: [{ file: 'base/go/initial-cluster.js', from: 'if (eq <= 0)', to: 'if (eq <= 0) continue; if (false)' }],
  },
  {
    name: 'list-of-another-cluster',
    breaks: 'a file that names no voter adds members',
    ...shownBy('a bad file changes nothing'),
    edits: [{ file: DECIDE, from: 'listed.every(({ isLearner }) => isLearner)', to: 'false' }],
  },
  {
    name: 'list-keeps-offer',
    breaks: 'an empty member goes on with the founding of a list that it no longer has',
    ...shownBy('a list changes while the cluster is founded'),
    edits: [{ file: 'store/server/start/run.js', from: '!== listKey(config.initialCluster)', to: '=== null' }],
  },
  {
    name: 'list-admits-anybody',
    breaks: "an empty member gets a seat that the leader's list does not have",
    ...shownBy("only the leader's list gives seats"),
    edits: [{ file: DECIDE, from: 'list.entries.find(isThere)', to: '{ peerUrls: [key] }' }],
  },
  {
    name: 'list-removes-listed',
    breaks: 'a listed member that is down during a change is removed',
    ...shownByActor(['crash']),
    edits: [{ file: DECIDE, from: 'comparison.unlisted.filter(', to: 'facts.members.filter(' }],
  },
  {
    name: 'list-removes-running',
    breaks: 'a member is removed while it serves clients',
    ...shownBy('a member that is not listed stays while it runs'),
    edits: [{ file: DECIDE, from: 'facts.ownId &&', to: 'facts.ownId || false &&' }],
  },
  {
    name: 'list-trusts-one-file',
    breaks: "a wrong file on the leader's machine removes a member",
    ...shownBy("a wrong file on the leader's machine removes nobody"),
    edits: [{ file: DECIDE, from: 'member.report?.list?.key !== listKey(entries)', to: 'false' }],
  },
  {
    name: 'list-ignores-listed-quorum',
    breaks: 'the voters that run are removed while most of the listed ones are down',
    ...shownBy('nobody is removed while most listed voters are down'),
    edits: [{ file: DECIDE, from: '|| !hasListedQuorum(comparison)', to: '' }],
  },
  {
    name: 'list-removes-without-quorum',
    breaks: 'a leader that has just lost its quorum proposes to remove the one voter that could bring the quorum back',
    ...shownBy('nobody is removed while most voters are disconnected'),
    edits: [{ file: DECIDE, from: "change?.kind === 'remove' && !isQuorumConnected(members)", to: 'false' }],
  },
  {
    name: 'list-removes-connected-first',
    breaks: 'the voter that keeps the quorum is removed before the one that is gone',
    ...shownBy('a cluster shrinks to one member although its files are late'),
    edits: [{ file: DECIDE, from: 'isLearner || !isConnected', to: 'isConnected' }],
  },
  {
    name: 'list-stops-at-once',
    breaks: 'members that stop before their removal take the quorum with them',
    ...shownByActor([]),
    edits: [{ file: 'store/server/reconcile/departure.js', from: '!mustStay', to: 'true' }],
  },
  {
    name: 'list-pods-all-exit',
    breaks: 'an update that shrinks a StatefulSet and replaces its pods loses the quorum',
    ...shownBy('a StatefulSet scales while its pods and their TLS change'),
    edits: [{ file: 'store/server/reconcile/departure.js', from: 'config.statefulSet', to: 'false' }],
  },
  {
    name: 'list-stays-removed',
    breaks: 'the volume of a removed member keeps its machine out for good',
    ...shownBy('old volumes come back, and their data is kept'),
    edits: [{ file: 'store/server/start/listed.js', from: 'if (isConfirmed)', to: 'if (false)' }],
  },
  {
    name: 'list-removed-member-founds',
    breaks: 'a removed member that has set its data aside founds an empty cluster',
    ...shownBy('old volumes never found a cluster'),
    edits: [{ file: 'store/server/start/listed.js', from: 'files.hasRemovedData', to: 'false' }],
  },
  {
    name: 'list-dials-old-urls',
    breaks: 'members that have all moved do not find each other',
    ...shownBy('all members come back at other addresses'),
    edits: [{ file: 'store/server/replication/peer-list.js', from: '...listedUrls,', to: '' }],
  },
  {
    name: 'peer-never-dials-back',
    breaks: 'the first member that moves to https is cut off from those without certificates',
    ...shownBy('the peers move to https one by one'),
    edits: [{ file: 'store/peer/connection/link.js', from: 'this.#events.offersDialBack(this.id)', to: 'false' }],
  },
];
