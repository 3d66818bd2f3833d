/**
 * Controllers of ReplicaSets and of the older ReplicationControllers. Both keep a number of equal pods, with the same
 * code.
 */

import { labelSelectorOfMap } from '../../api/selectors/label-selector.js';
import { REPLICA_SETS, REPLICATION_CONTROLLERS } from '../../kit/index.js';
import { startReplicas } from './replicas.js';

export const startReplicaSets = startReplicas({
  name: 'replicaset-controller',
  component: 'replicaset-controller',
  gvr: REPLICA_SETS,
  kind: 'ReplicaSet',
});

export const startReplicationControllers = startReplicas({
  name: 'replicationcontroller-controller',
  component: 'replication-controller',
  gvr: REPLICATION_CONTROLLERS,
  kind: 'ReplicationController',
  selector: (set) => labelSelectorOfMap(set.spec.selector),
});
