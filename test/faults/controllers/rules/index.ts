import type { Counts } from '../../search/layer.js';
import type { History, Write } from '../history.js';
import { titleOf } from '../objects.js';
import { CRON_JOB_RULES } from './cron-jobs.js';
import { DAEMON_SET_RULES } from './daemon-sets.js';
import { DELETION_RULES } from './deletion.js';
import { DEPLOYMENT_RULES } from './deployments.js';
import { ENDPOINT_RULES } from './endpoints.js';
import { JOB_RULES } from './jobs.js';
import { LIMIT_RULES } from './limits.js';
import { NODE_RULES } from './nodes.js';
import { PROTECTED_OBJECT_RULES } from './protected-objects.js';
import { REPLICA_SET_RULES } from './replica-sets.js';
import type { Finding, Rule, Stage, Violation } from './rule.js';
import { NOT_APPLICABLE } from './rule.js';
import { STATEFUL_SET_RULES } from './stateful-sets.js';
import { VOLUME_RULES } from './volumes.js';

export const WRITES_STOP: Rule = {
  says: 'The writes stop after the faults',
  upstream: 'each controller skips a write that changes nothing, as in replicaset: updateReplicaSetStatus',
};

export const NO_EXCEPTION: Rule = {
  says: 'Neither the API server nor a controller throws an unexpected exception',
  upstream: "a panic ends the process, in apimachinery's HandleCrash",
};

/** A write after the restart is work that was due long before: a controller has missed its wake-up. */
const RESTART_CHANGES_NOTHING: Rule = {
  says: 'A restart of the API server and the controllers changes nothing in a settled cluster',
  upstream: 'the event handlers and resyncs of each controller; pkg/controlplane/controller/kubernetesservice: Run',
};

/** Causes come before their effects, since only the first broken rule is reported. */
const RULES = [
  ...DELETION_RULES,
  ...VOLUME_RULES,
  ...NODE_RULES,
  ...REPLICA_SET_RULES,
  ...DEPLOYMENT_RULES,
  ...STATEFUL_SET_RULES,
  ...DAEMON_SET_RULES,
  ...JOB_RULES,
  ...CRON_JOB_RULES,
  ...ENDPOINT_RULES,
  ...LIMIT_RULES,
  ...PROTECTED_OBJECT_RULES,
  RESTART_CHANGES_NOTHING,
];

/** Checks the rules in one run, and counts how often each of them has applied. */
export class Checker {
  /** Has an entry for every rule, by what it says. */
  readonly reached: Counts = Object.fromEntries(RULES.map(({ says }) => [says, 0]));
  #hasRestarted = false;

  /** From now on, every write breaks a rule. */
  noteRestart(): void {
    this.#hasRestarted = true;
    this.reached[RESTART_CHANGES_NOTHING.says]!++;
  }

  checkWrite(write: Write, history: History): Violation | null {
    if (this.#hasRestarted)
      return { rule: RESTART_CHANGES_NOTHING, seen: `${write.actor} writes ${titleOf(write.object)}` };
    for (const rule of RULES) {
      const { kind = write.object.kind, actor = write.actor, needsCalm, onWrite } = rule;
      if (onWrite === undefined || kind !== write.object.kind || actor !== write.actor) continue;
      if (needsCalm && !history.isCalm) continue;
      const seen = this.#count(rule, onWrite(write, history));
      if (seen) return { rule, seen };
    }
    return null;
  }

  checkObjects(stage: Stage, history: History): Violation | null {
    for (const rule of RULES) {
      if (rule[stage] === undefined) continue;
      for (const object of history.all(rule.kind)) {
        const seen = this.#count(rule, rule[stage](object, history));
        if (seen) return { rule, seen };
      }
    }
    return null;
  }

  #count(rule: Rule, finding: Finding): Finding {
    if (finding !== NOT_APPLICABLE) this.reached[rule.says]!++;
    return finding;
  }
}
