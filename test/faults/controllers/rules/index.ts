import type { History, Write } from '../history.js';
import { DAEMON_SET_RULES } from './daemon-sets.js';
import { DELETION_RULES } from './deletion.js';
import { DEPLOYMENT_RULES } from './deployments.js';
import { ENDPOINT_RULES } from './endpoints.js';
import { JOB_RULES } from './jobs.js';
import { NODE_RULES } from './nodes.js';
import { REPLICA_SET_RULES } from './replica-sets.js';
import type { Rule, Stage, Violation } from './rule.js';
import { STATEFUL_SET_RULES } from './stateful-sets.js';

export const WRITES_STOP: Rule = {
  says: 'The writes stop after the faults',
  upstream: 'each controller skips a write that changes nothing, as in replicaset: updateReplicaSetStatus',
};

export const NO_EXCEPTION: Rule = {
  says: 'Neither the API server nor a controller throws an unexpected exception',
  upstream: "a panic ends the process, in apimachinery's HandleCrash",
};

/** Causes come before their effects, since only the first broken rule is reported. */
const RULES = [
  ...DELETION_RULES,
  ...NODE_RULES,
  ...REPLICA_SET_RULES,
  ...DEPLOYMENT_RULES,
  ...STATEFUL_SET_RULES,
  ...DAEMON_SET_RULES,
  ...JOB_RULES,
  ...ENDPOINT_RULES,
];

export function checkWrite(write: Write, history: History): Violation | null {
  for (const rule of RULES) {
    const { kind = write.object.kind, actor = write.actor, needsCalm } = rule;
    if (kind !== write.object.kind || actor !== write.actor || (needsCalm && !history.isCalm)) continue;
    const seen = rule.onWrite?.(write, history);
    if (seen) return { rule, seen };
  }
  return null;
}

export function checkObjects(stage: Stage, history: History): Violation | null {
  for (const rule of RULES) {
    if (rule[stage] === undefined) continue;
    for (const object of history.all(rule.kind)) {
      const seen = rule[stage](object, history);
      if (seen) return { rule, seen };
    }
  }
  return null;
}
