/** Bugs in the treatment of copies and strangers. */
import type { Edit, Mutant } from './mutant.js';
import { focus } from './mutant.js';

const TLS_CHANGE = 'store/server/reconcile/tls-change.js';

const settings = focus([], { secondWorld: true, members: 1, loadMs: 1 });

/** Accepts a dialer by its IDs, and dials it at the URLs that it announces. @param condition code that picks the dialers */
function dialsAnnouncedUrls(condition: string): Edit {
  const from = 'admit(dialer, remote) {';
  const to = `${from}
    const known = this.#links.get(dialer.from);
    if (known !== undefined && ${condition}) {
      known.setUrls([...new Set([...known.urls, ...dialer.peerUrls])]);
      return null;
    }`;
  return { file: 'store/peer/hub.js', from, to };
}

export const WORLD_MUTANTS: readonly Mutant[] = [
  {
    name: 'peer-dials-forced-copy',
    breaks: 'a copy that is started with --force-new-cluster tells the live members that they are removed',
    settings,
    edits: [dialsAnnouncedUrls('dialer.stamps.length > 0')],
  },
  {
    name: 'peer-dials-plain-copy',
    breaks: 'a copy takes the seat of a member that restarts',
    settings,
    edits: [dialsAnnouncedUrls('dialer.stamps.length === 0')],
  },
  {
    name: 'start-serves-clone',
    breaks: 'a clone of the only member acknowledges writes, although its list names the original',
    settings,
    edits: [{ file: 'store/server/start/decide.js', from: 'decideClone(facts, owner, flags)', to: 'null' }],
  },
  {
    name: 'rejoin-asks-dialers',
    breaks: "a new cluster's member at the address of a dead member joins that member's cluster",
    settings,
    edits: [
      {
        file: 'store/server/start/survey.js',
        from: 'this.#clusters.add(hex(clusterId));',
        to: 'this.#clusters.add(hex(clusterId)); this.#watch(peerUrls);',
      },
    ],
  },
  {
    name: 'tls-believes-plaintext',
    breaks: 'a process without a certificate makes a member with TLS set its data aside, or join a false cluster',
    settings,
    edits: [
      { file: TLS_CHANGE, from: 'config.allowPeerTlsChange === true', to: 'followsTlsChange(config)' },
      { file: TLS_CHANGE, from: '&& !hasTls(recordedUrls)', to: '' },
    ],
  },
];
