import { describe, expect, it } from 'vitest';
import { ClientCore } from '../../../src/client/core/client-core.js';
import type { Repeat } from '../../../src/client/core/status.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import type { FakeCall } from '../fake.js';
import { FakeNetwork } from '../fake.js';

const works = (call: FakeCall) => call.ok(Buffer.alloc(0));
/** Only a call that requires a leader is refused. Any other waits for one. */
const lacksLeader = (call: FakeCall) => call.options.metadata?.hasleader && call.fail(14, 'etcdserver: no leader');
const isFrozen = () => {};

/** @param members what answers on the first connection, the second, and so on; the last one stands for all later ones */
function setUp(...members: ((call: FakeCall) => unknown)[]) {
  const time = new VirtualTime();
  const network = new FakeNetwork(time.env());
  network.answer.set('a', (call) => void (members[call.connection] ?? members.at(-1))?.(call));
  const reasons: string[] = [];
  const core = new ClientCore(time.env(), network, {
    endpoints: ['a'],
    balance: 'round-robin',
    credentials: null,
    authTimeoutMs: 5000,
    progressRequestMs: 0,
    idleMs: 6000,
    onReconnect: (_, reason) => reasons.push(reason),
  });
  const codes: number[] = [];
  const call = (repeat: Repeat, timeoutMs = 10_000) =>
    core.unary('/svc/Rpc', Buffer.alloc(0), { repeat, timeoutMs, requireLeader: false }, ({ code }) =>
      codes.push(code),
    );
  const sentOn = () => network.calls.filter(({ path }) => path === '/svc/Rpc').map(({ connection }) => connection);
  const renew = () => core.leases.keep(1n, 60, { renewed() {}, lost() {} });
  return { time, network, core, codes, reasons, call, sentOn, renew };
}

describe('a client with one address for all members (C10)', () => {
  it.each([
    ['has no leader', lacksLeader],
    ['is frozen', isFrozen],
  ])('repeats a read on a new connection if its member %s, but not a write', (_, sick) => {
    const { time, network, codes, call, sentOn, reasons } = setUp(sick, works);
    call('write');
    call('read');
    time.advance(2000);
    expect([codes, sentOn(), network.closed, reasons.length]).toEqual([[0], [0, 0, 1], ['a'], 1]);
  });

  it('moves its renewals before any call has failed', () => {
    const { time, network, renew } = setUp(isFrozen, works);
    renew();
    time.advance(2000);
    expect(network.streams.map(({ connection, canceled }) => [connection, canceled])).toEqual([
      [0, true],
      [1, false],
    ]);
  });

  it('dials again while the new connections reach a sick member too', () => {
    const { time, codes, call, sentOn } = setUp(lacksLeader, lacksLeader, lacksLeader, works);
    call('read');
    time.advance(5000);
    expect([codes, sentOn()]).toEqual([[0], [0, 3]]);
  });

  it('keeps its connection and dials ever less often while no member is healthy', () => {
    const { time, network, core, call, sentOn } = setUp(lacksLeader);
    call('read', 0);
    time.advance(60_000);
    expect(sentOn()).toEqual([0]);
    expect(network.connections.length).toBeLessThan(20);
    core.close();
    expect([network.closed.length, time.waiting]).toEqual([network.connections.length, 0]);
  });

  it('keeps a connection whose health check only waits behind other data', () => {
    const { time, network, call } = setUp(isFrozen, works);
    call('read');
    for (let i = 0; i < 50; i++) {
      network.connections[0]!.bytesRead += 3000;
      time.advance(100);
    }
    expect(network.connections).toHaveLength(1);
  });
});

describe('a connection without calls (C11)', () => {
  it('is used again within the keepalive time, and replaced after it', () => {
    const { time, call, sentOn } = setUp(works);
    for (const pauseMs of [5000, 5000, 7000, 0]) {
      call('write');
      time.advance(pauseMs);
    }
    expect(sentOn()).toEqual([0, 0, 0, 1]);
  });

  it('is kept while it carries a stream, whose pings keep it alive', () => {
    const { time, call, sentOn, renew } = setUp(works);
    renew();
    time.advance(15_000);
    call('write');
    expect(sentOn()).toEqual([0]);
  });
});
