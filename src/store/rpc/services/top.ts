import type { TopMember, TopRequest } from '../../../base/wire/index.js';
import { Keel, TOP_LIMIT_MAX, TOP_SORTS, TopResponse, WireError } from '../../../base/wire/index.js';
import type { MemberApi, MemberTraffic } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { Code } from '../errors.js';
import { headerOf } from '../header.js';
import { addReports, figureOf } from '../interceptors/top/report.js';
import type { Route } from './route.js';
import { unary } from './route.js';

const LIMIT_DEFAULT = 10;

/** keelpb.Keel. */
export const topRoutes: Route[] = [unary(Keel.Top, top, { access: 'root', onLearner: true })];

function top(member: MemberApi, request: TopRequest, call: UnaryCall): void {
  const invalid = (text: string): void => call.refuse({ code: Code.INVALID_ARGUMENT, message: `keel: ${text}` });
  if (request.limit < 0 || request.limit > TOP_LIMIT_MAX)
    return invalid(`limit must be between 1 and ${TOP_LIMIT_MAX}`);
  if (figureOf(request) === undefined) return invalid(`sort must be one of ${Object.keys(TOP_SORTS).join(', ')}`);
  const encode = (_: MemberApi, responses: MemberTraffic[]): Buffer => {
    const reports: TopResponse[] = [];
    const members = responses.map(({ id, name, report, error }): TopMember => {
      try {
        if (report === null) return { id, name, error, limits: [] };
        const decoded = TopResponse.decode(report);
        reports.push(decoded);
        return { id, name, error, limits: decoded.members[0]?.limits ?? [] };
      } catch (err) {
        if (!(err instanceof WireError)) throw err;
        return { id, name, error: `its response cannot be read: ${err.message}`, limits: [] };
      }
    });
    const sum = addReports(reports, { ...request, limit: request.limit || LIMIT_DEFAULT });
    return TopResponse.encode({ ...sum, header: headerOf(member, member.revision), members });
  };
  member.traffic.askAll(request.sort, call.respondWith(encode));
}
