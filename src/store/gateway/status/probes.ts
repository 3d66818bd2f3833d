import type { Logger } from '../../../base/util/interfaces/log.js';
import { AlarmType } from '../../../base/wire/index.js';
import type { MemberApi } from '../../server/index.js';
import type { HttpHandler } from '../http.js';
import { httpError, onlyGet } from '../http.js';
import type { HealthCounts } from '../metrics/health.js';
import { tryRead } from './reads.js';

/** Health check. Calls back with the reason of a failure, or null. */
export interface Check {
  readonly name: string;
  readonly run: (member: MemberApi, cb: (failure: string | null) => void) => void;
}

const dataCorruption: Check = {
  name: 'data_corruption',
  run: (member, cb) => {
    if (member.hasLostPath) return cb('the data directory was deleted, moved or replaced');
    if (member.isDiverged) return cb('this member has diverged from the majority');
    const corrupt = member.alarms().some(({ alarm }) => alarm === AlarmType.CORRUPT);
    cb(corrupt ? 'alarm activated: CORRUPT' : null);
  },
};
const serializableRead: Check = {
  name: 'serializable_read',
  run: (member, cb) => tryRead(member, true, cb),
};
const linearizableRead: Check = {
  name: 'linearizable_read',
  run: (member, cb) => tryRead(member, false, cb),
};
const nonLearner: Check = {
  name: 'non_learner',
  run: (member, cb) => {
    if (member.isLearner) return cb('not supported for learner');
    if (member.withholdsVote) return cb('this member withholds its vote until a leader has caught it up');
    // A member that joins learns its role from the log, so until then it may be a learner.
    const knowsRole = member.members().some(({ id }) => id === member.memberId);
    cb(knowsRole ? null : 'this member does not know its role in the cluster yet');
  },
};
/** The pods of etcd stop without a delay, so an update must not go on to the next one before all members can find this pod. */
const dnsCaches: Check = {
  name: 'dns_caches',
  // Wait for a read, since a member that has just started does not know yet which of its peers run etcd.
  run: (member, cb) =>
    tryRead(member, false, () =>
      cb(member.awaitsDnsCaches ? 'the other members may not know the address of this pod yet' : null),
    ),
};

/** A member that has lost a path passes, since a restart would start an empty member where the operator is about to restore. */
const liveRead: Check = {
  name: serializableRead.name,
  run: (member, cb) => tryRead(member, true, (failure) => cb(member.hasLostPath ? null : failure)),
};

/** Checks that the process works. */
export const LIVEZ: readonly Check[] = [liveRead];
/** The checks of whether the member can serve requests. An exceeded quota does not fail them: reads and deletes still work. */
export function readyzOf(member: MemberApi): readonly Check[] {
  const ofPod = member.awaitsDnsCaches === undefined ? [] : [dnsCaches];
  return [dataCorruption, serializableRead, linearizableRead, nonLearner, ...ofPod];
}

/**
 * Serves /livez and /readyz, and a path for each of their checks, like etcd. `exclude=name` skips a check. The response lists the checks
 * if one has failed, or with `verbose`.
 */
export function probeHandler(
  member: MemberApi,
  type: string,
  checks: readonly Check[],
  log: Logger,
  counts: HealthCounts,
): HttpHandler {
  return onlyGet((request, respond) => {
    const excluded = new Set(request.query.getAll('exclude').filter((name) => name !== ''));
    const wanted = checks.filter((check) => !excluded.delete(check.name));
    if (excluded.size > 0)
      log.warn('some health checks cannot be excluded', { 'missing-health-checks': [...excluded] });
    const count = (name: string, ok: boolean): void => counts.checked(type, name, ok);
    runAll(member, wanted, count, (lines, failed) => {
      if (failed) return respond(httpError(503, lines));
      respond(httpError(200, request.query.has('verbose') ? `${lines}ok` : 'ok'));
    });
  });
}

/** Runs checks in parallel and reports them in order. */
function runAll(
  member: MemberApi,
  checks: readonly Check[],
  count: (name: string, ok: boolean) => void,
  cb: (lines: string, failed: boolean) => void,
): void {
  const lines = checks.map(() => '');
  let left = checks.length;
  let failed = false;
  if (left === 0) return cb('', false);
  checks.forEach((check, i) => {
    check.run(member, (failure) => {
      count(check.name, failure === null);
      lines[i] = failure === null ? `[+]${check.name} ok\n` : `[-]${check.name} failed: ${failure}\n`;
      if (failure !== null) failed = true;
      if (--left === 0) cb(lines.join(''), failed);
    });
  });
}
