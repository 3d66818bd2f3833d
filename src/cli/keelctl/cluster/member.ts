import { quote } from '../../../base/go/quote.js';
import { memberUrlError } from '../../../base/go/url.js';
import * as wire from '../../../base/wire/index.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import type { Context } from '../../common/context.js';
import { orFail } from '../../common/context.js';
import { flag } from '../../common/flags.js';
import type { Output } from '../../common/printers/output.js';
import { memberId } from '../../common/printers/output.js';
import { lazy } from '../lazy.js';
import { call } from '../rpc.js';
import { findMemberId, memberCandidates } from './member-names.js';

const { Cluster } = wire;

function peerUrlsOf(context: Context): string[] {
  const urls = context.flags.string('peer-urls');
  if (urls === '') throw badArgs('member peer urls not provided');
  return urls.split(',');
}

async function runAdd(context: Context, args: string[]): Promise<void> {
  const name = args[0]!;
  const urls = peerUrlsOf(context);
  checkUrls(urls);
  const learner = context.flags.bool('learner');
  const reply = await orFail(call(context, Cluster.MemberAdd, { peerUrls: urls, isLearner: learner }, 'write'));
  context.printer.print(learner ? ADDED_AS_LEARNER : ADDED, reply);
  if (context.flags.string('write-out') !== 'simple') return;
  // Environment variables to start the new member with.
  const id = reply.member?.id;
  const peers = reply.members.flatMap((m) => m.peerUrls.map((url) => `${m.id === id ? name : m.name}=${url}`));
  context.io.out(
    `\nETCD_NAME=${quote(name)}\nETCD_INITIAL_CLUSTER=${quote(peers.join(','))}\n` +
      `ETCD_INITIAL_ADVERTISE_PEER_URLS=${quote((reply.member?.peerUrls ?? []).join(','))}\n` +
      'ETCD_INITIAL_CLUSTER_STATE="existing"\n',
  );
}

/** Checks peer URLs as etcd's client does before sending. @throws Fail (1) */
function checkUrls(urls: readonly string[]): void {
  for (const url of urls) {
    const error = memberUrlError(url.trim());
    if (error !== null) throw new Fail(Exit.ERROR, error);
  }
}

function memberIdOf(context: Context, args: readonly string[]): Promise<bigint> {
  return findMemberId(context, args[0]!, (why) => `bad member ID arg (${why}), expecting ID in Hex`);
}

async function runRemove(context: Context, args: string[]): Promise<void> {
  const id = await memberIdOf(context, args);
  const reply = await orFail(call(context, Cluster.MemberRemove, { id }, 'write'));
  context.printer.print(changed(id, 'removed from'), reply);
}

async function runUpdate(context: Context, args: string[]): Promise<void> {
  const id = await memberIdOf(context, args);
  const peerUrls = peerUrlsOf(context);
  const reply = await orFail(call(context, Cluster.MemberUpdate, { id, peerUrls }, 'write'));
  context.printer.print(changed(id, 'updated in'), reply);
}

async function runPromote(context: Context, args: string[]): Promise<void> {
  const id = await memberIdOf(context, args);
  const reply = await orFail(call(context, Cluster.MemberPromote, { id }, 'write'));
  context.printer.print(changed(id, 'promoted in'), reply);
}

async function runList(context: Context): Promise<void> {
  const consistency = context.flags.string('consistency');
  if (consistency !== 'l' && consistency !== 's') {
    throw new Fail(Exit.BAD_FEATURE, `unknown consistency flag ${quote(consistency)}`);
  }
  const request = { linearizable: consistency === 'l' };
  context.printer.print(LIST, await orFail(call(context, Cluster.MemberList, request, 'read')));
}

const ADDED = added('added to');
const ADDED_AS_LEARNER = added('added as learner to');

function added(how: string): Output<wire.MemberAddResponse> {
  return {
    codec: wire.MemberAddResponse,
    simple: ({ member, header }) => memberLine(member?.id ?? 0n, how, header),
    hexIds: true,
  };
}

/** Output of a change of one member. All their replies have the same fields. */
function changed(id: bigint, how: string): Output<wire.MemberListResponse> {
  return { codec: wire.MemberListResponse, simple: ({ header }) => memberLine(id, how, header), hexIds: true };
}

function memberLine(id: bigint, how: string, header: wire.ResponseHeader | null): string {
  return `Member ${padded(id)} ${how} cluster ${padded(header?.clusterId ?? 0n)}\n`;
}

/** Formats an id as Go's %16x. */
function padded(id: bigint): string {
  return id.toString(16).padStart(16);
}

const LIST: Output<wire.MemberListResponse> = {
  codec: wire.MemberListResponse,
  hexIds: true,
  fields: ({ members }) =>
    members.flatMap((m) => [
      ['ID', memberId(m.id)],
      ['Name', quote(m.name)],
      ...m.peerUrls.map((url) => ['PeerURL', quote(url)] as const),
      ...m.clientUrls.map((url) => ['ClientURL', quote(url)] as const),
      ['IsLearner', m.isLearner],
      '',
    ]),
  rows: ({ members }) => ({
    header: ['ID', 'Status', 'Name', 'Peer Addrs', 'Client Addrs', 'Is Learner'],
    rows: members.map((m) => [
      m.id.toString(16),
      m.name === '' ? 'unstarted' : 'started',
      m.name,
      m.peerUrls.join(','),
      m.clientUrls.join(','),
      String(m.isLearner),
    ]),
  }),
};

const ID_ARGUMENT = exactly(1, 'member ID is not provided');

export const MEMBER: Command = {
  name: 'member',
  use: 'member <subcommand>',
  short: 'Membership related commands',
  commands: [
    {
      name: 'add',
      use: 'add <memberName> [options]',
      args: {
        ...exactly(1, 'member name not provided'),
        tooMany: ([, url]) =>
          badArgs(
            /^https?:\/\//.test(url!) ? `too many arguments, did you mean --peer-urls=${url}` : 'too many arguments',
          ),
      },
      short: 'Adds a member into the cluster',
      flags: [
        flag('peer-urls', 'string', '', 'comma separated peer URLs for the new member.'),
        flag('learner', 'bool', 'false', 'indicates if the new member is raft learner'),
      ],
      run: runAdd,
    },
    {
      name: 'remove',
      use: 'remove <memberID>',
      args: ID_ARGUMENT,
      short: 'Removes a member from the cluster',
      candidates: memberCandidates,
      run: runRemove,
    },
    {
      name: 'update',
      use: 'update <memberID> [options]',
      args: ID_ARGUMENT,
      short: 'Updates a member in the cluster',
      flags: [flag('peer-urls', 'string', '', 'comma separated peer URLs for the updated member.')],
      candidates: memberCandidates,
      run: runUpdate,
    },
    {
      name: 'list',
      use: 'list',
      short: 'Lists all members in the cluster',
      long: `When --write-out is set to simple, this command prints out comma-separated member lists for each endpoint.
The items in the lists are ID, Status, Name, Peer Addrs, Client Addrs, Is Learner.`,
      flags: [flag('consistency', 'string', 'l', 'Linearizable(l) or Serializable(s)')],
      run: runList,
    },
    {
      name: 'promote',
      use: 'promote <memberID>',
      args: ID_ARGUMENT,
      short: 'Promotes a non-voting member in the cluster',
      long: 'Promotes a non-voting learner member to a voting one in the cluster.',
      candidates: memberCandidates,
      run: runPromote,
    },
    {
      name: 'versions',
      use: 'versions',
      short: 'Shows the version of Keel that each member runs',
      long: 'Asks each member at its client URLs, and needs no quorum. Fails if a member that has started does not respond.',
      isOwn: true,
      run: lazy(async () => (await import('./member-versions.js')).runMemberVersions),
    },
  ],
};
