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

describe('a client with several endpoints in light use (C11)', () => {
  function inLightUse(endpoints: string[], everyMs: number, burst: number) {
    const { time, network, core, call, codes, renew } = setUp(works);
    core.endpoints.update(endpoints);
    for (const url of endpoints) network.answer.set(url, works);
    const run = (rounds: number, pauseMs = everyMs) => {
      for (let round = 0; round < rounds; round++) {
        for (let i = 0; i < burst; i++) call('read');
        time.advance(pauseMs);
      }
    };
    run(20);
    return { time, network, codes, run, renew };
  }

  it.each([2, 3, 5, 7])('connects only once to each of %i endpoints, and sends nothing but its calls', (size) => {
    for (const everyMs of [500, 1300, 2500, 3000, 4000, 5900]) {
      for (const burst of [1, 2, 4]) {
        const { network } = inLightUse([...'abcdefg'.slice(0, size)], everyMs, burst);
        expect([network.connections.length, network.calls.length], `${burst} in ${everyMs} ms`).toEqual([
          size,
          20 * burst,
        ]);
      }
    }
  });

  it('opens one connection for a few calls after a long pause', () => {
    expect(inLightUse(['a', 'b', 'c'], 7000, 3).network.connections).toHaveLength(3 + 19);
  });

  it('spreads its calls again when it gets busy', () => {
    const { network, run } = inLightUse(['a', 'b', 'c'], 5000, 1);
    run(30, 10);
    expect(new Set(network.calls.slice(-3).map(({ url }) => url)).size).toBe(3);
  });

  it('opens a stream on the fresh connection, and on another one if that stream breaks', () => {
    const { time, network, renew } = inLightUse(['a', 'b', 'c'], 5000, 1);
    renew();
    time.advance(10);
    network.last.end(13, 'Received RST_STREAM');
    time.advance(10);
    expect(network.streams.map(({ url }) => url === network.calls.at(-1)?.url)).toEqual([true, false]);
  });

  it('leaves a fresh connection whose member is frozen', () => {
    const { network, codes, run } = inLightUse(['a', 'b', 'c'], 5000, 1);
    const frozen = network.calls.at(-1)!.url;
    network.answer.set(frozen, isFrozen);
    run(5);
    expect(codes).toEqual(Array(25).fill(0));
    expect(network.calls.slice(20).filter(({ url, path }) => url === frozen && path === '/svc/Rpc')).toHaveLength(1);
  });
});
