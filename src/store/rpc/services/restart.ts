import type { Input } from '../../../base/wire/index.js';
import { CheckRestartResponse, Keel } from '../../../base/wire/index.js';
import type { MemberApi } from '../../server/index.js';
import type { UnaryCall } from '../call.js';
import { Code } from '../errors.js';
import { headerOf } from '../header.js';
import type { Route } from './route.js';
import { unary } from './route.js';

export type RestartFindings = Omit<Input<CheckRestartResponse>, 'header'>;

const NO_FILES = { code: Code.UNIMPLEMENTED, message: 'keel: this member has no settings to read again' };

/** @param check never rejects */
export function restartRoutes(check?: () => Promise<RestartFindings>): Route[] {
  const checkRestart = (_member: MemberApi, _request: unknown, call: UnaryCall): void => {
    if (check === undefined) return call.refuse(NO_FILES);
    const done = call.respondWith(encodeFindings);
    void check().then((findings) => done.ok(findings));
  };
  return [unary(Keel.CheckRestart, checkRestart, { access: 'root' })];
}

function encodeFindings(member: MemberApi, findings: RestartFindings): Buffer {
  return CheckRestartResponse.encode({ ...findings, header: headerOf(member, member.revision) });
}
