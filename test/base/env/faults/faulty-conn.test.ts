import fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { LinkFault } from '../../../../src/base/env/faults/faulty-conn.js';
import { FaultyConn } from '../../../../src/base/env/faults/faulty-conn.js';
import type { Conn } from '../../../../src/base/util/interfaces/env.js';

const HEALTHY: LinkFault = { cut: null, delayMs: 0 };
const SILENT: LinkFault = { cut: 'silent', delayMs: 0 };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Dials across a link, and records what its two ends see. */
function dial(fault: LinkFault) {
  const atPeer: string[] = [];
  const atDialer: string[] = [];
  const socket = {
    pendingBytes: 0,
    write: (chunks: Buffer[]) => atPeer.push(chunks.join('')) > 0,
    destroy: () => void atPeer.push('close'),
    pause() {},
    resume() {},
  } as Conn;
  const connect = (): Conn => {
    atPeer.push('dial');
    return socket;
  };
  const conn = new FaultyConn(fault, connect, () => {});
  conn.onData = (chunk) => atDialer.push(String(chunk));
  conn.onDrain = () => atDialer.push('drain');
  conn.onClose = (err) => atDialer.push(err?.code ?? 'close');
  return { conn, socket, atPeer, atDialer };
}

test('bytes arrive once and in order under any delays and silent cuts, and none arrives during a cut', () => {
  const fault = fc.record({ cut: fc.constantFrom(null, 'silent' as const), delayMs: fc.nat(50) });
  fc.assert(
    fc.property(fc.array(fc.tuple(fault, fc.nat(60))), (steps) => {
      const { conn, socket, atPeer, atDialer } = dial(HEALTHY);
      for (const [i, [fault, waitMs]] of steps.entries()) {
        conn.setFault(fault);
        conn.write([Buffer.from(`${i}`)]);
        socket.onData!(Buffer.from(`${i}`));
        vi.advanceTimersByTime(waitMs);
        const isDue = fault.cut === null && waitMs >= fault.delayMs;
        expect([atPeer.includes(`${i}`), atDialer.includes(`${i}`)]).toEqual([isDue, isDue]);
      }
      conn.setFault(HEALTHY);
      const sent = steps.map((_, i) => `${i}`);
      expect([atPeer, atDialer]).toEqual([['dial', ...sent], sent]);
    }),
  );
});

test('neither a dial nor a close crosses a silent cut before it ends', () => {
  const [dialing, closing, closed] = [dial(SILENT), dial(HEALTHY), dial(HEALTHY)];
  for (const { conn } of [closing, closed]) conn.setFault(SILENT);
  closing.conn.destroy();
  closed.socket.onClose!(null);
  vi.advanceTimersByTime(60_000);
  expect([dialing.atPeer, closing.atPeer, closed.atDialer]).toEqual([[], ['dial'], []]);
  for (const { conn } of [dialing, closing, closed]) conn.setFault(HEALTHY);
  expect([dialing.atPeer, closing.atPeer, closed.atDialer]).toEqual([['dial'], ['dial', 'close'], ['close']]);
});

test('a cut that is not silent resets connections and refuses dials', () => {
  const reset: LinkFault = { cut: 'reset', delayMs: 0 };
  const [open, fresh] = [dial(HEALTHY), dial(reset)];
  open.conn.setFault(reset);
  vi.runAllTimers();
  expect([open.atDialer, open.atPeer]).toEqual([['ECONNRESET'], ['dial', 'close']]);
  expect([fresh.atDialer, fresh.atPeer]).toEqual([['ECONNREFUSED'], []]);
});

test('a sender behind a cut is told to wait, and to go on when the cut has ended', () => {
  const { conn, atDialer } = dial(SILENT);
  expect(conn.write([Buffer.alloc(5 << 20)])).toBe(false);
  expect(conn.pendingBytes).toBe(5 << 20);
  conn.setFault(HEALTHY);
  expect([atDialer, conn.pendingBytes]).toEqual([['drain'], 0]);
});
