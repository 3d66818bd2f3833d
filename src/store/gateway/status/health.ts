import type { MemberApi } from '../../server/index.js';
import { alarmName } from '../alarm-name.js';
import type { HttpHandler, HttpResponse } from '../http.js';
import { httpError, onlyGet, plain } from '../http.js';
import type { HealthCounts } from '../metrics/health.js';
import { tryRead } from './reads.js';

/**
 * GET /health, like etcd's: checks alarms, then the leader, then a read. `exclude=NOSPACE` ignores an alarm,
 * `serializable=true` skips the leader and the quorum.
 */
export function healthHandler(member: MemberApi, counts: HealthCounts): HttpHandler {
  return onlyGet((request, done) => {
    const respond = (response: HttpResponse): void => {
      if (response.status === 200) counts.success++;
      else counts.failures++;
      done(response);
    };
    const excluded = new Set(request.query.getAll('exclude'));
    const serializable = request.query.get('serializable') === 'true';
    if (member.hasLostPath) return respond(unhealthy('DATA DIRECTORY LOST'));
    const alarm = member.alarms().find((active) => !excluded.has(alarmName(active.alarm)));
    if (alarm !== undefined) return respond(unhealthy(`ALARM ${alarmName(alarm.alarm)}`));
    if (member.isDiverged) return respond(unhealthy('STATE DIVERGED'));
    if (!serializable && !member.hasLeader) return respond(unhealthy('RAFT NO LEADER'));
    if (!serializable && member.withholdsVote) return respond(unhealthy('VOTE WITHHELD'));
    tryRead(member, serializable, (failure) => {
      respond(failure === null ? plain(200, healthJson('true', '')) : unhealthy(`RANGE ERROR:${failure}`));
    });
  });
}

function unhealthy(reason: string): HttpResponse {
  return httpError(503, healthJson('false', reason));
}

function healthJson(health: string, reason: string): string {
  return JSON.stringify({ health, reason });
}
