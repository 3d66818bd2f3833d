import { beforeEach, describe, expect, test } from 'vitest';
import type { Env } from '../../../src/base/util/interfaces/env.js';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { Rng } from '../../../src/base/util/rng.js';
import type { SimTimer } from '../../../src/sim/env/engine.js';
import { Engine, Incarnation } from '../../../src/sim/env/engine.js';
import { SimNet } from '../../../src/sim/env/net/net.js';
import type { PeerHandlers, PeerIdentity, SnapshotSink } from '../../../src/store/peer/index.js';
import { NetPeerHub } from '../../../src/store/peer/index.js';
import { Message, MessageKind } from '../../../src/store/raft/index.js';

let engine: Engine;
let net: SimNet;
let logs: LogLine[];
let starts = 0;

/** A member's hub, which records everything that it receives. */
class Peer implements PeerHandlers {
  readonly name: string;
  readonly hub: NetPeerHub;
  readonly heard: string[] = [];
  readonly forwarded: string[] = [];
  readonly chunks: string[] = [];
  snapshotOutcome: Error | null = null;
  refuseSnapshots = false;
  silent = false;

  constructor(name: string, id: bigint, clusterId = 7n, identity: Partial<PeerIdentity> = {}) {
    this.name = name;
    const life = new Incarnation(engine, (err) => {
      throw err;
    });
    const env = {
      clock: { now: () => engine.now / 1000, wall: () => 0 },
      timers: {
        set: (ms: number, fn: () => void) => life.schedule(ms * 1000, fn),
        clear: (timer: SimTimer) => engine.cancel(timer),
        defer: (fn: () => void) => life.schedule(0, fn),
      },
      rng: new Rng(Number(id)),
      net: net.attach(name, life),
      log: memoryLogger(logs).with({ at: name }),
    } as unknown as Env;
    this.hub = new NetPeerHub(
      env,
      {
        clusterId,
        memberId: id,
        version: '3.6.14',
        minClusterVersion: '3.0.0',
        peerUrls: address(name, id).urls,
        incarnation: String(++starts),
        ...identity,
      },
      () => this,
    );
    this.hub.listen(`${name}:1`, (err) => expect(err).toBeNull());
  }

  onMessages(from: bigint, messages: Message[]): void {
    for (const m of messages) this.heard.push(`${from}: ${m.kind} term ${m.term} to ${m.to}`);
  }
  onForward(from: bigint, proposals: Buffer[]): void {
    for (const data of proposals) this.forwarded.push(`${from}: ${data}`);
  }
  onRequest(
    from: bigint,
    kind: string,
    body: unknown,
    reply: (err: { code: string; message: string } | null, body: unknown) => void,
  ): void {
    if (this.silent) return;
    if (kind === 'backup') reply({ code: 'ERR_BAD', message: 'no' }, null);
    else reply(null, { from: String(from), kind, body });
  }
  onSnapshot(): SnapshotSink | null {
    if (this.refuseSnapshots) return null;
    return {
      write: (chunk, cb) => {
        this.chunks.push(chunk.toString());
        cb(null);
      },
      end: (cb) => cb(this.snapshotOutcome),
      abort: () => this.chunks.push('aborted'),
    };
  }
  onDatabase(): null {
    return null;
  }
  onPeerDown(id: bigint, evidence: boolean): void {
    this.heard.push(`down ${id}${evidence ? ' evidence' : ''}`);
  }
  onPeerUp(id: bigint): void {
    this.heard.push(`up ${id}`);
  }
  onRemoved(): void {
    this.heard.push('removed');
  }
}

const address = (name: string, id: bigint) => ({ id, urls: [`http://${name}:1`] });
const run = (ms: number) => engine.run(engine.now + ms * 1000);

let a: Peer;
let b: Peer;

beforeEach(() => {
  logs = [];
  engine = new Engine();
  net = new SimNet(engine, new Rng(1));
  a = new Peer('a', 1n);
  b = new Peer('b', 2n);
  run(10);
  a.hub.setPeers([address('b', 2n)], []);
  b.hub.setPeers([address('a', 1n)], []);
  run(200);
  // Forget the first dials, which are refused until the peer's own dial has been answered.
  for (const { heard } of [a, b]) heard.splice(0, heard.length - 1);
});

describe("a process with this cluster's ID", () => {
  /** Starts a process that dials `a`, and returns whether messages get through to `a`, and from it. */
  function exchange(host: string, id: bigint, identity: Partial<PeerIdentity>): boolean[] {
    const peer = new Peer(host, id, 7n, identity);
    run(10);
    peer.hub.setPeers([address('a', 1n)], []);
    run(6000);
    peer.hub.send(new Message(MessageKind.Heartbeat, 1n, id, 77));
    a.hub.send(new Message(MessageKind.Heartbeat, id, 1n, 77));
    for (const { hub } of [a, peer]) hub.flush();
    run(100);
    return [a, peer].map(({ heard }) => heard.some((line) => line.includes('term 77')));
  }
  const stopOriginal = (): void => {
    b.hub.close(() => {});
    run(100);
  };
  const warnings = (at: string): string[] =>
    logs
      .filter(({ fields }) => fields.at === at && /a copy/.test(`${fields.error}`))
      .map((line) => JSON.stringify(line));

  describe.each(['runs', 'is stopped'])('is refused at another address while the original %s', (state) => {
    test.each([
      ['if it announces its own URL', 2n, {}],
      ["if it announces the original's URL", 2n, { peerUrls: ['http://b:1'] }],
      ['if it offers to dial back', 2n, { peerUrls: ['https://spare:1'] }],
      ['if it is of an earlier release', 2n, { incarnation: '' }],
      ['if its member ID is unknown', 3n, {}],
    ])('%s, and both sides log that once', (_, id, identity) => {
      if (state === 'is stopped') stopOriginal();
      expect(exchange('spare', id, identity)).toEqual([false, false]);
      expect(warnings('a')).toEqual([expect.stringContaining('"remote-addr":"spare')]);
      expect(warnings('spare')).toEqual([expect.stringContaining('http://a:1')]);
    });
  });

  test.each([
    ['if it announces that URL', {}],
    ['if it announces another URL, as behind a proxy', { peerUrls: ['http://localhost:2380'] }],
    ['if it is of an earlier release, whatever it announces', { incarnation: '', peerUrls: ['http://localhost:2380'] }],
  ])('is accepted at the given URL without a warning, %s', (_, identity) => {
    stopOriginal();
    expect(exchange('b', 2n, identity)).toEqual([true, true]);
    expect([...warnings('a'), ...warnings('b')]).toEqual([]);
  });
});

describe('two members', () => {
  test('connect, and the messages of a turn arrive in order after flush()', () => {
    expect(a.heard).toEqual(['up 2']);
    expect(a.hub.activeSince(2n)).toBeGreaterThanOrEqual(0);
    expect(a.hub.versionOf(2n)).toBe('3.6.14');
    for (const term of [1, 2, 3]) a.hub.send(new Message(MessageKind.Heartbeat, 2n, 1n, term));
    run(100);
    expect(b.heard).toEqual(['up 1']); // nothing leaves before flush
    a.hub.flush();
    run(100);
    expect(b.heard.slice(1)).toEqual(['1: 8 term 1 to 2', '1: 8 term 2 to 2', '1: 8 term 3 to 2']);
  });

  test('forward proposals', () => {
    expect(a.hub.forward(2n, [Buffer.from('x'), Buffer.from('y')])).toBe(true);
    run(100);
    expect(b.forwarded).toEqual(['1: x', '1: y']);
    expect(a.hub.forward(9n, [Buffer.from('x')])).toBe(false);
  });

  test('answer requests, with errors and timeouts, also from a non-member', () => {
    const answers: unknown[] = [];
    a.hub.request(2n, 'members', { n: 1 }, 1000, (err, body) => answers.push([err?.code ?? null, body]));
    a.hub.request(2n, 'backup', {}, 1000, (err) => answers.push(err?.code));
    a.hub.request(9n, 'members', {}, 1000, (err) => answers.push(err?.code));
    run(500);
    expect(answers).toEqual([
      'ERR_PEER_UNREACHABLE',
      [null, { from: '1', kind: 'members', body: { n: 1 } }],
      'ERR_BAD',
    ]);
    b.silent = true;
    a.hub.request(2n, 'members', {}, 300, (err) => answers.push(err?.code));
    run(400);
    expect(answers[3]).toBe('ERR_PEER_TIMEOUT');
    b.silent = false;
    a.hub.requestAt(['http://nobody:1', 'http://b:1'], 'members', {}, 1000, (err, body) => answers.push([err, body]));
    run(1000);
    expect(answers[4]).toEqual([null, { from: '0', kind: 'members', body: {} }]);
  });

  test('reconnect after a reset, which is reported as evidence of a gone process', () => {
    net.breakConns('a', 'b');
    run(20);
    expect(a.heard.slice(1)).toContain('down 2 evidence');
    expect(a.hub.activeSince(2n)).toBe(-1);
    run(2000);
    expect(a.heard.at(-1)).toBe('up 2');
  });

  test('connect over a slow network, at the first attempt', () => {
    net.breakConns('a', 'b');
    Object.assign(net.options, { minDelayUs: 450_000, maxDelayUs: 450_000 }); // 1.8 s until the response to a hello
    run(10_000);
    expect(a.heard.at(-1)).toBe('up 2');
    expect(b.heard.at(-1)).toBe('up 1');
    expect(a.heard).toEqual(['up 2', 'down 2 evidence', 'up 2']);
    const answers: unknown[] = [];
    a.hub.requestAt(['http://b:1'], 'members', {}, 5000, (err) => answers.push(err?.code ?? null));
    run(5000);
    expect(answers).toEqual([null]);
  });

  test('connect although each look-up of a name takes 12 s, and log that they wait', () => {
    net.delayName('b', 12_000_000);
    net.breakConns('a', 'b');
    run(13_000);
    expect(a.heard.at(-1)).toBe('up 2');
    expect(logs.map(({ fields }) => fields.error)).toContain('no answer within 3000 ms; still dialing');
  });

  test('find each other within two seconds when a host is back after a minute, with few attempts open', () => {
    net.vanish('b');
    run(60_000);
    expect(net.connections('a')).toBeLessThanOrEqual(7);
    net.reappear('b');
    run(2000);
    expect([a.heard.at(-1), b.heard.at(-1)]).toEqual(['up 2', 'up 1']);
  });

  test('stay connected while one frame takes a minute, and heartbeats pass it', () => {
    net.shape('a', 'b', { bytesPerSecond: 10_000, delayUs: 0, queueUs: 0 });
    a.hub.forward(2n, [Buffer.alloc(600_000)]);
    a.hub.send(new Message(MessageKind.Heartbeat, 2n, 1n, 1));
    a.hub.flush();
    run(500);
    expect(b.heard.at(-1)).toBe('1: 8 term 1 to 2');
    run(65_000);
    expect([a.heard, b.forwarded.length]).toEqual([['up 2'], 1]);
  });

  test('fail pending requests when the connection is lost', () => {
    const answers: unknown[] = [];
    b.silent = true;
    a.hub.request(2n, 'members', {}, 10_000, (err) => answers.push(err?.code));
    run(100);
    net.breakConns('a', 'b');
    run(10);
    expect(answers).toEqual(['ERR_PEER_UNREACHABLE']);
  });

  test('count traffic, pings, failures and disconnects', () => {
    const before = a.hub.metrics();
    expect(before.map(({ id, active, disconnects }) => ({ id, active, disconnects }))).toEqual([
      { id: 2n, active: true, disconnects: 0 },
    ]);
    const received = b.hub.metrics()[0]!.receivedBytes;
    a.hub.forward(2n, [Buffer.alloc(1000)]);
    run(2500);
    const after = a.hub.metrics()[0]!;
    expect(after.sentBytes - before[0]!.sentBytes).toBeGreaterThanOrEqual(1000);
    expect(b.hub.metrics()[0]!.receivedBytes - received).toBeGreaterThanOrEqual(1000);
    // A ping a second.
    expect(after.roundTrips.count).toBeGreaterThanOrEqual(2);
    expect(after.roundTrips.sum).toBeGreaterThan(0);
    net.breakConns('a', 'b');
    a.hub.send(new Message(MessageKind.Heartbeat, 2n, 1n, 1));
    run(10);
    a.hub.send(new Message(MessageKind.Heartbeat, 2n, 1n, 1));
    expect(a.hub.metrics()[0]).toMatchObject({ active: false, disconnects: 1, sentFailures: 2 });
  });

  test('close a silent connection, without evidence of a gone process', () => {
    net.cut('a', 'b');
    net.cut('b', 'a');
    run(9000);
    expect(new Set(a.heard.slice(1))).toEqual(new Set(['down 2'])); // not evidence: the process may be well
    net.healAll();
    run(3000);
    expect(a.heard.at(-1)).toBe('up 2');
  });
});

describe('a refused peer', () => {
  test.each([
    ['of another cluster', 3n, 8n, 2n, /cluster ID mismatch: this member is of cluster 7, not 8/],
    ['that expects another member here', 3n, 7n, 5n, /member ID mismatch: this is member 2, not 5/],
  ])('%s is logged on both sides', (_name, id, cluster, wants, text) => {
    const stranger = new Peer('s', id, cluster);
    run(10);
    stranger.hub.setPeers([address('b', wants)], []);
    run(500);
    expect(stranger.heard.filter((line) => line.startsWith('up'))).toEqual([]);
    const said = (at: string) =>
      logs.filter((line) => line.fields.at === at).map((line) => String(line.fields.answer ?? line.fields.error));
    expect(said('b').some((error) => text.test(error))).toBe(true);
    expect(said('s').some((error) => text.test(error))).toBe(true);
  });

  test('that was removed is told so', () => {
    b.hub.setPeers([], [1n]);
    run(1000);
    expect(a.heard).toContain('removed');
  });

  test('that sends garbage does not disturb other connections', () => {
    const life = new Incarnation(engine, (err) => {
      throw err;
    });
    for (const bytes of [
      Buffer.from('GET / HTTP/1.1\r\n\r\n'),
      Buffer.from([5, 0, 0, 0, 1, 0xc1, 0xc1, 0xc1, 0xc1]),
      Buffer.alloc(64),
    ]) {
      const conn = net.attach('x', life).dial('b:1');
      conn.onOpen = () => conn.write([bytes]);
      run(500);
    }
    a.hub.send(new Message(MessageKind.Heartbeat, 2n, 1n, 9));
    a.hub.flush();
    run(100);
    expect(b.heard.at(-1)).toBe('1: 8 term 9 to 2');
  });
});

describe('a snapshot between members', () => {
  const source = (parts: string[], log: string[]) => ({
    next: (cb: (err: Error | null, chunk: Buffer | null) => void) => {
      const part = parts.shift();
      engine.schedule(10, () => cb(null, part === undefined ? null : Buffer.from(part)));
    },
    close: () => log.push('closed'),
  });

  test('arrives chunk by chunk, and the sender gets the result', () => {
    const log: string[] = [];
    a.hub.sendSnapshot(2n, source(['1', '2', '3', '4', '5', '6'], log), (err) => log.push(String(err)));
    run(1000);
    expect(b.chunks).toEqual(['1', '2', '3', '4', '5', '6']);
    expect(log).toEqual(['closed', 'null']);
  });

  test('goes to the URL that answers', () => {
    const log: string[] = [];
    a.hub.setPeers([{ id: 2n, urls: ['http://b:9', 'http://b:1'] }], []);
    run(1000);
    a.hub.sendSnapshot(2n, source(['1'], log), (err) => log.push(String(err)));
    run(1000);
    expect(log).toEqual(['closed', 'null']);
  });

  test('of 60 MB takes less than two seconds at a round trip of 100 ms', () => {
    const log: string[] = [];
    Object.assign(net.options, { minDelayUs: 50_000, maxDelayUs: 50_000, slowOneIn: 0 });
    a.hub.sendSnapshot(2n, source(new Array(240).fill('x'.repeat(250_000)), log), (err) => log.push(String(err)));
    run(2000);
    expect(log).toEqual(['closed', 'null']);
  });

  test('is aborted at both ends if the link is cut silently', () => {
    const log: string[] = [];
    a.hub.sendSnapshot(2n, source(Array.from({ length: 10_000 }, String), log), (err) => log.push(String(err)));
    run(50);
    net.vanish('a');
    run(7000);
    expect(log).toEqual(['closed', 'Error: peer: lost the connection to the member']);
    run(35_000);
    expect(b.chunks.at(-1)).toBe('aborted');
  });

  test('fails at the sender with the error of the receiver', () => {
    const log: string[] = [];
    b.snapshotOutcome = new Error('damaged');
    a.hub.sendSnapshot(2n, source(['1'], log), (err) => log.push(String(err?.message)));
    run(1000);
    expect(log).toEqual(['closed', 'peer: damaged']);
  });

  test('closes its source and fails once if it is refused, the member is unknown or the connection is lost', () => {
    const log: string[] = [];
    b.refuseSnapshots = true;
    a.hub.sendSnapshot(2n, source(['1'], log), (err) => log.push(String((err as { code?: string } | null)?.code)));
    a.hub.sendSnapshot(9n, source(['1'], log), (err) => log.push(String((err as { code?: string } | null)?.code)));
    run(1000);
    expect(log).toEqual(['closed', 'ERR_PEER_UNREACHABLE', 'closed', 'ERR_PEER_UNREACHABLE']);
    b.refuseSnapshots = false;
    a.hub.sendSnapshot(2n, source(Array.from({ length: 1000 }, String), log), (err) =>
      log.push(String((err as { code?: string } | null)?.code)),
    );
    run(20);
    net.breakConns('a', 'b');
    run(500);
    expect(log.slice(4)).toEqual(['closed', 'ERR_PEER_UNREACHABLE']);
    expect(b.chunks.at(-1)).toBe('aborted');
  });
});

test('a closed peer hub reports nothing any more', () => {
  let closed = false;
  a.hub.close(() => {
    closed = true;
  });
  run(100);
  expect(closed).toBe(true);
  const heard = a.heard.length;
  b.hub.send(new Message(MessageKind.Heartbeat, 1n, 2n, 1));
  b.hub.flush();
  run(2000);
  expect(a.heard.length).toBe(heard);
});

describe('a peer with a new URL', () => {
  test('stays connected at its old one', () => {
    const since = a.hub.activeSince(2n);
    a.hub.setPeers([address('not-yet', 2n)], []);
    run(10_000);
    expect([since >= 0, a.hub.activeSince(2n)]).toEqual([true, since]);
  });
});
