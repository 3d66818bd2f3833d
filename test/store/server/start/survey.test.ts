import { describe, expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import { runTask } from '../../../../src/base/util/time/task.js';
import { ANONYMOUS, ask } from '../../../../src/store/peer/index.js';
import { rejoinIdsOf } from '../../../../src/store/server/ids.js';
import { ID_USED } from '../../../../src/store/server/reconcile/reconciler.js';
import type { Flags } from '../../../../src/store/server/start/facts.js';
import { Survey } from '../../../../src/store/server/start/survey.js';
import { answered } from './fixed-facts.js';
import { errorWith, Host } from './host.js';
import { answerWith, clusterOf, flagsOf, HAS_RUN, listed, OWN, urlsOf } from './members.js';

const CLUSTER = hex(OWN.clusterId);

function begin(flags: Partial<Flags> = {}) {
  const host = new Host();
  const survey = new Survey(host.env, flagsOf(flags));
  return {
    host,
    survey,
    listen: (volume: string | null = 'a1') => host.run(survey.keepAsking(['a:2380'], volume)),
    /** Sends a request to the member's own peer port. */
    request: (kind: string, body: unknown = {}) =>
      host.wait<unknown>((cb) => ask(host.env, ANONYMOUS, urlsOf('a'), { kind, body, timeoutMs: 100 } as never, cb)),
    hosts: () => survey.discovery().peers.map(({ urls }) => new URL(urls[0]!).hostname),
    /** Passes on a decision, without waiting for news. */
    next: (...decision: Parameters<Survey['next']>) => void runTask(survey.next(...decision), () => {}),
  };
}

describe('a single round of questions', () => {
  test('goes once to each other member that has URLs', () => {
    const { host, survey } = begin({ advertisePeerUrls: urlsOf('alias') });
    const b = host.peer('b', { members: answerWith({}) });
    survey.askOnce([...clusterOf('abb'), { peerUrls: [] }, { peerUrls: urlsOf('alias') }], 500);
    expect(survey.discovery()).toMatchObject({
      peers: [{ urls: urlsOf('b'), isPending: true, response: null, own: undefined, error: 'no answer yet' }],
      volume: null,
      hasListened: false,
    });
    host.pass(1000);
    expect(b.asked).toEqual([{ ms: 0, kind: 'members', body: {} }]);
    expect(survey.discovery().peers).toEqual([answered('b', answerWith({}))]);
  });

  test.each([
    ['a refusal', errorWith('ERR_STOPPED', 'it is stopping'), 'peer: it is stopping'],
    ['an answer of another program', { hello: 1 }, 'malformed answer'],
    ['silence', undefined, 'peer: no answer from b:2380'],
  ])('records %s as an error of the peer', (_, members, error) => {
    const { host, survey } = begin();
    host.peer('b', { members });
    survey.askOnce(clusterOf('b'), 500, true);
    host.pass(501);
    expect(survey.discovery().peers).toEqual([
      { urls: urlsOf('b'), isPending: false, response: null, own: undefined, error },
    ]);
  });

  test.each([
    ['finds the member by its address', true, ['10.0.0.1'], 'add', ''],
    ['names the hosts that have no address', true, [], undefined, ', or give an address to a, b, c'],
    ['resolves no names unless it is told to', undefined, ['10.0.0.1'], undefined, ''],
  ])('%s', (_, resolves, addresses, id, error) => {
    const { host, survey } = begin();
    host.env.net.lookup = (name, cb) => cb(name === 'a' ? addresses : name === '10.0.0.1' ? [name] : []);
    host.peer('b', { members: answerWith({ id: 'add', peerUrls: urlsOf('10.0.0.1') }) });
    survey.askOnce(clusterOf('b'), 500, resolves);
    host.run(survey.next());
    const [peer] = survey.discovery().peers;
    expect([peer?.own?.id, peer?.error]).toEqual([id, error]);
  });

  test('wakes the start for each response, and keeps a response that came while it was busy', () => {
    const { host, survey } = begin();
    host.peer('b', { members: answerWith({}) });
    host.peer('c');
    survey.askOnce(clusterOf('bc'), 500);
    host.pass(100);
    host.run(survey.next());
    expect(host.ms).toBe(100);
    host.run(survey.next());
    expect(host.ms).toBe(500);
  });
});

describe('a member that keeps asking', () => {
  test('asks each peer five times a second, and leaves nothing behind when it is closed', () => {
    const { host, survey, listen, request } = begin();
    const b = host.peer('b', { members: answerWith({}) });
    listen();
    expect(host.logged('the data directory is empty; asking the other members')).toHaveLength(1);
    host.pass(450);
    survey.onDialed({ clusterId: 1n, peerUrls: urlsOf('d') });
    survey.close();
    host.pass(1);
    expect(b.asked.map(({ ms }) => ms)).toEqual([0, 200, 400]);
    expect(host.node.held()).toEqual({ events: 0, connections: 0 });
    expect(() => request('members')).toThrow('ECONNREFUSED');
  });

  test('offers its volume after two seconds in which no cluster has shown itself', () => {
    const { host, survey, listen, request } = begin({ initialCluster: clusterOf('abc') });
    for (const name of 'bc') host.peer(name);
    listen();
    const base = { clusterId: CLUSTER, clusterVersion: null, members: [] };
    const quiet = { ...base, rejoin: { term: 0, isLeader: false } };
    expect(request('members')).toStrictEqual(quiet);
    host.run(survey.next());
    expect(host.ms).toBe(2000);
    expect(request('members')).toEqual({ ...base, rejoin: { ...quiet.rejoin, volume: 'a1' } });
    survey.onDialed({ clusterId: 0xc1n, peerUrls: [] });
    expect(request('members')).toStrictEqual(quiet);
  });

  test('refuses a malformed request, and one that needs data', () => {
    const { listen, request } = begin();
    listen();
    const refusal = (code: string, words: string) =>
      expect.objectContaining({ code, message: expect.stringContaining(words) });
    expect(() => request('members', null)).toThrow(refusal('ERR_BAD_REQUEST', 'the body is not an object'));
    expect(() => request('version')).toThrow(refusal('ERR_STOPPED', 'this member has no data yet'));
  });

  test('learns of further members from responses, and takes a dialer only for a sign of a cluster', () => {
    const { host, survey, listen, hosts } = begin();
    host.peer('b', { members: answerWith({}, { members: [listed('a'), listed('d')] }) });
    listen();
    survey.onDialed({ clusterId: 0n, peerUrls: urlsOf('e') });
    survey.onDialed({ clusterId: 0xc1n, peerUrls: urlsOf('f') });
    host.pass(1);
    expect(hosts()).toEqual(['b', 'c', 'd']);
    expect(survey.discovery()).toMatchObject({ clusters: ['c1', CLUSTER], givenUp: [] });
    survey.onDialed({ clusterId: OWN.clusterId, peerUrls: urlsOf('d') });
    host.pass(4000);
    expect(host.logged('a copy or a stranger dials')).toMatchObject([{ 'remote-peer-urls': 'http://f:2380' }]);
  });

  test('remembers at most 16 clusters, and 16 peers more than --initial-cluster has members', () => {
    const { host, survey, listen } = begin();
    host.peer('b', { members: answerWith({}, { members: Array.from({ length: 25 }, (_, i) => listed(`h${i}`)) }) });
    listen();
    host.pass(1);
    for (let i = 1; i <= 25; i++) survey.onDialed({ clusterId: BigInt(i), peerUrls: urlsOf(`h${i}`) });
    const { clusters, peers } = survey.discovery();
    expect([clusters.length, peers.length]).toEqual([16, 19]);
  });

  test('never forgets a cluster that has answered, or an ID that has run', () => {
    const { host, survey, listen } = begin();
    const b = host.peer('b', { members: answerWith(null, { members: [] }) });
    listen();
    host.pass(1);
    expect(survey.discovery()).toMatchObject({ peers: [{ response: { members: [] } }, {}], clusters: [] });
    b.replies.members = answerWith(HAS_RUN);
    host.pass(200);
    b.replies.members = errorWith('ERR_STOPPED');
    host.pass(200);
    expect(survey.discovery()).toMatchObject({
      peers: [{ response: null, error: 'peer: ERR_STOPPED' }, {}],
      clusters: [CLUSTER],
      givenUp: [hex(OWN.nodeId)],
    });
  });

  test.each([
    ['a member of --initial-cluster', 'b', ['c1']],
    ['the advertised URL', 'alias', ['c1']],
    ['no URL that the flags have', 'x', []],
  ])('takes a cluster with an unknown ID for its own only by its members: it lists %s', (_, name, clusters) => {
    const { host, survey, listen, hosts } = begin({ advertisePeerUrls: urlsOf('alias') });
    host.peer('b', { members: answerWith(null, { clusterId: 'c1', members: [listed(name), listed('y')] }) });
    listen();
    host.pass(1);
    expect([survey.discovery().clusters, hosts().includes('y')]).toEqual([clusters, clusters.length > 0]);
    if (clusters.length > 0) return;
    expect(survey.discovery().peers[0]).toMatchObject({
      response: null,
      error: expect.stringMatching(/^it is of cluster c1; give all members the same --initial-cluster/),
    });
  });

  test('says after 4 s and then every 10 s what it waits for', () => {
    const { host, survey, listen, next } = begin({ electionMs: 4000 });
    host.peer('c');
    const b = host.peer('b', { members: answerWith({}) });
    listen();
    host.pass(1);
    b.replies.members = undefined;
    next('it needs a leader');
    const reports = () => host.logged('the data directory is empty, and this member waits');
    host.pass(3998);
    expect(reports()).toEqual([]);
    host.pass(2);
    expect(reports()).toEqual([
      {
        caller: 'store/server/start/survey.ts',
        reason: 'it needs a leader',
        unreachable: ['http://c:2380: no answer yet'],
        'seen-cluster-ids': [CLUSTER],
      },
    ]);
    next();
    host.pass(9998);
    expect(reports()).toHaveLength(1);
    host.pass(2);
    expect(reports()[1]?.reason).toBe('');
    survey.close();
  });
});

describe('a member that asks the leader for a new ID', () => {
  /** The leader answers the first question for its members, and no later one. */
  function asking(rejoin: unknown, own: object | null = HAS_RUN) {
    const all = begin();
    const b = all.host.peer('b', { members: answerWith(own), rejoin });
    all.host.peer('c');
    all.listen();
    all.host.pass(1);
    b.replies.members = undefined;
    const leader = all.survey.discovery().peers[0]!;
    const requests = () => b.asked.filter(({ kind }) => kind === 'rejoin');
    const reason = () => all.host.logged('the data directory is empty, and this member waits').at(-1)?.reason;
    return { ...all, requests, reason, askLeader: () => all.next('it has asked', leader) };
  }

  test.each([
    ['as the cluster spells them', { peerUrls: ['http://A:2380'] }, ['http://A:2380']],
    ['as it advertises them if the cluster does not list it', null, ['http://a:2380']],
  ])('sends its peer URLs %s', (_, own, peerUrls) => {
    const { host, askLeader, requests } = asking({}, own);
    askLeader();
    host.pass(1);
    expect(requests().map(({ body }) => body)).toEqual([{ peerUrls }]);
  });

  test.each([
    ['an answer', {}, 1000],
    ['two request timeouts without an answer', undefined, 15_000],
  ])('asks again only one second after %s', (_, rejoin, ms) => {
    const { host, askLeader, requests } = asking(rejoin);
    const counts = [ms - 1, 2, 1].map((pause) => {
      askLeader();
      host.pass(pause);
      return requests().length;
    });
    expect(counts).toEqual([1, 1, 2]);
  });

  test.each([
    [ID_USED, false],
    ['ERR_NO_LEADER', true],
  ])('after the refusal %s keeps its nonce: %s', (code, isKept) => {
    const { host, survey, askLeader } = asking(errorWith(code));
    const [before] = survey.discovery().newIds;
    askLeader();
    host.pass(1);
    expect(survey.discovery().newIds[0] === before).toBe(isKept);
  });

  test("reports the leader's refusal for as long as there is a leader", () => {
    const { host, next, askLeader, reason } = asking(errorWith('ERR_UNHEALTHY', 'too few members are up'));
    askLeader();
    host.pass(4001);
    expect(reason()).toBe('peer: too few members are up');
    next('there is no leader');
    host.pass(10_000);
    expect(reason()).toBe('there is no leader');
  });

  test('reports its own reason after the leader has agreed', () => {
    const { host, askLeader, reason } = asking({});
    askLeader();
    host.pass(4001);
    expect(reason()).toBe('it has asked');
  });

  test('sets no timer for a response that comes after the end', () => {
    const { host, survey, askLeader } = asking({});
    const before = host.node.held().events;
    askLeader();
    survey.close();
    host.pass(1);
    // The timers for the next question, the end of listening and the report are gone.
    expect(host.node.held().events).toBe(before - 3);
  });

  test('gives up its old ID for the leader, and answers with the nonce of its new one', () => {
    const { survey, askLeader, request } = asking(undefined, {});
    askLeader();
    const nonce = request('give-up-id', { clusterId: CLUSTER, id: 'dd' }) as number;
    expect(survey.discovery().givenUp).toEqual(['dd']);
    expect(new Set(survey.discovery().newIds)).toEqual(new Set(rejoinIdsOf(urlsOf('a'), nonce)));
  });

  test('gives up no ID before it has asked, none for another cluster, and never its new one', () => {
    const { survey, askLeader, request } = asking(undefined, {});
    const refusal = expect.objectContaining({
      code: 'ERR_BAD_REQUEST',
      message: 'peer: this member has not asked for a new id',
    });
    expect(() => request('give-up-id', { clusterId: CLUSTER, id: 'dd' })).toThrow(refusal);
    askLeader();
    expect(() => request('give-up-id', { clusterId: 'c1', id: 'dd' })).toThrow(refusal);
    expect(() => request('give-up-id', { clusterId: CLUSTER, id: survey.discovery().newIds[0] })).toThrow(refusal);
    expect(survey.discovery().givenUp).toEqual([]);
  });
});
