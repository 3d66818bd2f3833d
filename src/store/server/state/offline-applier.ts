import type { Clock } from '../../../base/util/interfaces/env.js';
import { nullLogger } from '../../../base/util/interfaces/log.js';
import { ConfChange } from '../../../base/wire/index.js';
import type { TokenProvider } from '../../auth/index.js';
import type { Entry } from '../../raft/index.js';
import { RequestIds } from '../ids.js';
import { Applier } from './applier.js';
import { confStateJson, memberChange } from './conf-changes.js';
import type { ReplicatedState } from './load.js';
import { Quota } from './quota.js';
import { SlowApplies } from './slow-applies.js';

/** Makes the member's applier for a state that has no raft, peers or clients. */
export function offlineApplier(clock: Clock, state: ReplicatedState, tokens: TokenProvider): Applier {
  const { backend, membership, alarms } = state;
  const changeMembers = (entry: Entry): void => {
    const change = memberChange(ConfChange.decode(entry.data));
    if (membership.check(change, change.maxLearners ?? Number.POSITIVE_INFINITY) !== null) return;
    membership.apply(change);
    const ids = (areLearners: boolean) =>
      membership.all().flatMap(({ id, isLearner }) => (isLearner === areLearners ? [id] : []));
    backend.setConfState(Buffer.from(confStateJson({ voters: ids(false), learners: ids(true) })));
  };
  return new Applier(
    { ...state, tokens },
    {
      log: nullLogger,
      ids: new RequestIds(0n, 0),
      proposals: { applied: () => undefined },
      quota: new Quota(Number.POSITIVE_INFINITY, { memberId: 0n, size: 0, proposeAlarm: () => {} }, alarms),
      confChanges: { apply: changeMembers },
      divergence: { applied: () => {}, beginContentHash: () => {} },
      slowApplies: new SlowApplies(clock, nullLogger, Number.POSITIVE_INFINITY),
      agreement: { check: () => {} },
    },
  );
}
