import * as wire from '../../../base/wire/index.js';
import { memberPage } from '../../../tools/members/member-metrics.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { jsonList, jsonObject } from '../../common/printers/json.js';
import type { Output } from '../../common/printers/output.js';
import { call } from '../rpc.js';

interface MemberVersions {
  readonly member: wire.Member;
  /** Empty for an etcd, and for a member that has not responded. */
  readonly keel: string;
  /** Empty for a member that has not responded. */
  readonly etcd: string;
}

export async function runMemberVersions(context: Context): Promise<void> {
  const { members } = await orFail(call(context, wire.Cluster.MemberList, { linearizable: false }, 'read'));
  const found = await Promise.all(members.map((member) => versionsOf(context, member)));
  found.sort((a, b) => a.member.name.localeCompare(b.member.name, 'en', { numeric: true }));
  context.printer.print(VERSIONS, found);
  const silent = found.filter(({ member, etcd }) => etcd === '' && member.clientUrls.length > 0);
  if (silent.length === 0) return;
  const names = silent.map(({ member }) => `${member.name} (${member.clientUrls.join()})`);
  throw new Fail(Exit.ERROR, `cannot read /version of ${names.join(', ')}`);
}

async function versionsOf(context: Context, member: wire.Member): Promise<MemberVersions> {
  for (const url of member.clientUrls) {
    const page = await memberPage(url, '/version', context.clientOptions().tls);
    try {
      const { keel = '', etcdserver = '' } = JSON.parse(page ?? '');
      return { member, keel: String(keel), etcd: String(etcdserver) };
    } catch {
      // No member responds at this URL.
    }
  }
  return { member, keel: '', etcd: '' };
}

function versionText({ member, keel, etcd }: MemberVersions): string {
  if (keel !== '') return `keel ${keel}`;
  if (etcd !== '') return `etcd ${etcd}`;
  return member.clientUrls.length === 0 ? 'unstarted' : 'unknown';
}

const VERSIONS: Output<readonly MemberVersions[]> = {
  rows: (list) => ({
    header: ['ID', 'Name', 'Version'],
    rows: list.map((one) => [one.member.id.toString(16), one.member.name, versionText(one)]),
  }),
  json: (list) =>
    jsonList(
      list.map(({ member, keel, etcd }) =>
        jsonObject([
          ['id', member.id.toString(16)],
          ['name', member.name],
          ['keel', keel],
          ['etcd', etcd],
        ]),
      ),
    ),
};
