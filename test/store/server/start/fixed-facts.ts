/** Facts for `decide`, from which each test changes a few. */

import type { MembersResponse } from '../../../../src/store/peer/index.js';
import type { Files } from '../../../../src/store/server/data-dir/inspect.js';
import { decide } from '../../../../src/store/server/start/decide.js';
import type {
  Decision,
  DiscoveryState,
  Facts,
  Flags,
  LogFacts,
  Peer,
  StoreFacts,
} from '../../../../src/store/server/start/facts.js';
import { flagsOf, OWN, recordOf, urlsOf } from './members.js';

export const NO_FILES: Files = {
  ...{ marker: null, etcd: 'none', hasOwnFiles: false, hasStore: false, hasLog: false, owner: null, logOwner: null },
  ...{
    promise: null,
    walDir: null,
    unfinished: null,
    kept: [],
    traces: [],
    noted: null,
    differs: null,
    diverged: null,
  },
  ...{ founders: [], forcedAs: null, restoredAs: null, wasRemoved: false, hasRemovedData: false },
  ...{ isForcing: false, logOrigin: null },
};

/** The files of member a, which has last voted for itself. */
export const OWN_FILES: Files = {
  ...NO_FILES,
  ...{ marker: 'own', hasOwnFiles: true, hasStore: true, hasLog: true, owner: OWN, logOwner: OWN },
  promise: { metadata: OWN, term: 5, vote: OWN.nodeId },
};

export const STORE: StoreFacts = {
  owner: OWN,
  applied: 9,
  version: '3.7.0',
  members: [recordOf('b'), recordOf('a'), recordOf('c')],
  hasPeers: true,
};

export const LOG: LogFacts = {
  owner: OWN,
  isBlank: false,
  hasServed: true,
  isAlone: false,
  voters: STORE.members.map(({ id }) => id),
  canRebuild: false,
};

/** Decides for a locked directory. Without further facts, nothing is open and no peer has been asked. */
export function decideOn(files: Files, facts: Partial<Facts> = {}, flags: Partial<Flags> = {}): Decision {
  const nothing = {
    list: null,
    store: null,
    log: null,
    damage: null,
    repaired: [],
    hasDownload: false,
    discovery: null,
  };
  return decide({ files, isLocked: true, ...nothing, ...facts }, flagsOf(flags));
}

export function heardFrom(peers: readonly Peer[], more: Partial<DiscoveryState> = {}): DiscoveryState {
  return {
    peers,
    volume: null,
    hasListened: false,
    clusters: [],
    givenUp: [],
    newIds: [],
    backup: { state: 'clear' },
    ...more,
  };
}

/** @param asker the member that has asked */
export function answered(name: string, response: MembersResponse, asker = 'a'): Peer {
  const own = response.members.find(({ peerUrls }) => peerUrls[0] === urlsOf(asker)[0]);
  return { urls: urlsOf(name), isPending: false, response, own, error: '' };
}

export function failed(name: string): Peer {
  return { urls: urlsOf(name), isPending: false, response: null, own: undefined, error: `${name} is down` };
}

export const pending = (name: string): Peer => ({ ...failed(name), isPending: true });
