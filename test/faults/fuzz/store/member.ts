import assert from 'node:assert/strict';
import fc from 'fast-check';
import type { Rpc } from '../../../../src/base/wire/index.js';
import {
  Auth,
  Cluster,
  Election,
  KV,
  Lease,
  Lock,
  Maintenance,
  RPCS,
  TxnRequest,
} from '../../../../src/base/wire/index.js';
import { httpMessage } from '../../../../src/store/peer/etcd/http.js';
import { PREFACE, settings } from '../../../base/h2/support/wire.js';
import type { FuzzTarget } from '../target.js';
import { frameOf, h2Parts } from './h2.js';
import { JSON_WORDS } from './json.js';
import { DEADLINE_MS, MemberRig, PATIENCE_MS } from './member-rig.js';
import { asJson, asProtobuf, nestedTxn, oddMessage, PROTOTYPE_NAMES } from './messages.js';
import { anyOf, joinParts, mostly, part, SEPARATOR, splitParts } from './parts.js';
import { frameParts, framesOf } from './peer-frames.js';
import { HTTP_WORDS, httpMessages, peerRequests } from './peer-http.js';
import { PEER } from './peer-rig.js';

/** A step is a part: one of these, then the number of an rpc and its request, or the bytes for a port. */
const Channel = { GRPC: 0, JSON: 1, CLIENT_PORT: 2, PEER_PORT: 3, METRICS_PORT: 4 } as const;
const STEPS_MAX = 40;
const READ_WRITE = 2;

function callsTo(rpcs: readonly Rpc[]): fc.Arbitrary<Buffer> {
  const requests = rpcs.map((rpc) => fc.tuple(fc.constant(rpc), oddMessage(rpc.request)));
  const deep = fc
    .tuple(oddMessage(TxnRequest, 2), anyOf([10, 126, 127, 248, 249, 250]))
    .map(([inner, depth]) => [KV.Txn as Rpc, nestedTxn(TxnRequest, inner, depth)] as const);
  return fc
    .tuple(mostly(fc.noBias(fc.oneof(...requests)), deep, 100), fc.boolean())
    .map(([[rpc, fields], isJson]) =>
      isJson && rpc.gateway.length > 0
        ? part([Channel.JSON, RPCS.indexOf(rpc)], asJson(fields))
        : part([Channel.GRPC, RPCS.indexOf(rpc)], asProtobuf(fields)),
    );
}

const OFTEN = [
  KV.Put,
  KV.Put,
  KV.Txn,
  KV.Txn,
  KV.Range,
  Lease.LeaseGrant,
  Auth.UserAdd,
  Auth.RoleAdd,
  Cluster.MemberAdd,
] as Rpc[];
const calls = mostly(callsTo(RPCS), callsTo(OFTEN), 3);

const PAGES = [
  ...'/metrics /health?serializable=true&exclude=NOSPACE /version /livez?verbose /readyz/data_corruption'.split(' '),
  ...'/readyz?exclude=constructor /debug/vars /ui/ /ui/__proto__ /ui/../ //%2e /v3/watch /v2/keys *'.split(' '),
];
const pageRequests = fc
  .dictionary(
    anyOf(['Origin', 'Host', 'Grpc-Timeout', 'Authorization', 'Accept-Encoding', 'Upgrade', ...PROTOTYPE_NAMES]),
    anyOf(['', 'null', '1n', '999999999999H', 'gzip', 'websocket', 'http://[', '\xff', ...PROTOTYPE_NAMES]),
    { maxKeys: 2 },
  )
  .chain((headers) => {
    const line = fc.tuple(anyOf(['GET', 'GET', 'POST', 'HEAD', 'OPTIONS', 'CONNECT']), anyOf(PAGES));
    const body = anyOf(['', '{"create_request":{"key":"AA=="}}{}']).map((text) => Buffer.from(text));
    const lines = line.map(([method, path]) => `${method} ${path} HTTP/1.1`);
    return httpMessages(lines, { Host: 'localhost', ...headers }, body);
  });

/** Bytes of a stranger, who does not know the cluster's id. A member is trusted (docs/store/security.md). */
const portBytes = fc.oneof(
  h2Parts(RPCS.map(({ path }) => path)).map((list) =>
    part(Channel.CLIENT_PORT, PREFACE, settings(), ...list.map(frameOf)),
  ),
  fc.tuple(anyOf([Channel.CLIENT_PORT, Channel.METRICS_PORT]), pageRequests).map(([way, bytes]) => part(way, bytes)),
  fc.oneof(frameParts(PEER).map(framesOf), peerRequests(PEER)).map((bytes) => part(Channel.PEER_PORT, bytes)),
);

/** @returns whether the member served the step; false for a call that may wait, whose result depends on time */
async function take(rig: MemberRig, step: Buffer, token: string): Promise<boolean> {
  const { clientUrls, peerUrls, metricsUrls } = rig.running;
  const send = async (urls: readonly string[], bytes: Buffer, ms = PATIENCE_MS) =>
    (await rig.send(urls[0]!, bytes, ms)).includes(' 200 ');
  const rpc = RPCS[(step[1] ?? 0) % RPCS.length]!;
  const request = step.subarray(2);
  const mayWait = rpc.serverStreaming || rpc === Lock.Lock || rpc === Election.Campaign;
  const ms = mayWait ? PATIENCE_MS : DEADLINE_MS;
  switch (step[0]) {
    case Channel.JSON: {
      const headers = { Host: 'localhost', ...(token !== '' && { Authorization: token }) };
      const chunks = httpMessage(`POST ${rpc.gateway[0] ?? '/'} HTTP/1.1`, headers, request);
      return (await send(clientUrls, Buffer.concat(chunks), ms)) && !mayWait;
    }
    case Channel.CLIENT_PORT:
      return send(clientUrls, step.subarray(1));
    case Channel.PEER_PORT:
      return send(peerUrls, step.subarray(1));
    case Channel.METRICS_PORT:
      return send(metricsUrls, step.subarray(1));
    default: {
      const { status } = await rig.call(rpc, rpc.clientStreaming ? [request, request] : [request], token, ms);
      assert(mayWait || status !== undefined, `${rpc.name} got no status`);
      return status === '0' && !mayWait;
    }
  }
}

async function startReady(): Promise<MemberRig> {
  const rig = await new MemberRig().start();
  await rig.running.ready;
  await rig.must(KV.Put, { key: 'kept/a', value: Buffer.from('a') });
  return rig;
}

async function logIn(rig: MemberRig, name: string): Promise<string> {
  return (await rig.must(Auth.Authenticate, { name, password: `secret of ${name}` }))[0]!.token;
}

/** Reads everything that the user must not change. */
async function protectedState(rig: MemberRig, token: string): Promise<unknown[]> {
  const answers = await Promise.all([
    rig.must(KV.Range, { key: '\0', rangeEnd: 'open/' }, token),
    rig.must(KV.Range, { key: 'open0', rangeEnd: '\0' }, token),
    rig.must(KV.Range, { key: 'kept/a', revision: 2 }, token),
    rig.must(Auth.AuthStatus, {}, token),
    rig.must(Cluster.MemberList, {}, token),
    rig.must(Maintenance.Alarm, {}, token),
  ]);
  return answers.map(([answer]) => ({ ...answer, header: null }));
}

let shared: { rig: MemberRig; root: string; user: string; before: unknown[] };

const common = {
  words: [SEPARATOR, ...HTTP_WORDS, ...JSON_WORDS],
  loopbackOnly: true,
  costFactor: 8,
};

/** A single member with authentication gets all inputs, on all its ports, from strangers and a user with one prefix. */
export const member: FuzzTarget = {
  ...common,
  name: 'member',
  inputs: fc.array(mostly(calls, portBytes, 3), { minLength: 1, maxLength: 4 }).map(joinParts),
  quickInputs: 80,
  async open() {
    const rig = await startReady();
    for (const name of ['root', 'user']) {
      await rig.must(Auth.UserAdd, { name, password: `secret of ${name}` });
      await rig.must(Auth.RoleAdd, { name });
      await rig.must(Auth.UserGrantRole, { user: name, role: name });
    }
    await rig.must(Auth.RoleGrantPermission, {
      name: 'user',
      perm: { permType: READ_WRITE, key: 'open/', rangeEnd: 'open0' },
    });
    await rig.must(Lease.LeaseGrant, { id: 1n, ttl: 1_000_000 });
    await rig.must(KV.Put, { key: 'kept/leased', lease: 1n });
    await rig.must(Auth.AuthEnable, {});
    const [root, user] = [await logIn(rig, 'root'), await logIn(rig, 'user')];
    shared = { rig, root, user, before: await protectedState(rig, root) };
  },
  async run(input) {
    const { rig, root, user, before } = shared;
    let served = false;
    for (const step of splitParts(input, STEPS_MAX)) {
      if (await take(rig, step, step.length % 8 === 0 ? '' : user)) served = true;
    }
    assert.deepEqual(await protectedState(rig, root), before);
    rig.checkLog();
    return served;
  },
  async close() {
    const { rig, root, before } = shared;
    try {
      await rig.checkSnapshot(root);
      await rig.stop();
      await (await rig.start()).running.ready;
      assert.deepEqual(await protectedState(rig, await logIn(rig, 'root')), before);
    } finally {
      await rig.remove();
    }
  },
};

function isAlone(rig: MemberRig): boolean {
  return rig.running.member.configuration.voters.length === 1;
}

/** A new member without authentication gets each input, so every call is allowed. It must survive, and start again. */
export const memberRoot: FuzzTarget = {
  ...common,
  name: 'member-root',
  inputs: fc.array(calls, { minLength: 10, maxLength: STEPS_MAX, size: 'max' }).map(joinParts),
  quickInputs: 10,
  async run(input) {
    const rig = await startReady();
    try {
      const served: boolean[] = [];
      for (const step of splitParts(input, STEPS_MAX)) if (isAlone(rig)) served.push(await take(rig, step, ''));
      // The steps may have turned authentication on, or added a voter and so ended the quorum.
      if (isAlone(rig) && (await rig.call(Auth.UserList as Rpc, [Buffer.alloc(0)], '')).status === '0') {
        await rig.checkSnapshot('');
      }
      rig.checkLog();
      await rig.stop();
      await rig.start();
      if (isAlone(rig)) await rig.running.ready;
      return served[input.length % served.length]!;
    } finally {
      await rig.remove();
    }
  },
};
