import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ClientMonitor } from '../../../src/base/memory/index.js';
import { endsOf } from '../../../src/base/util/net/tcp-reset.js';
import { SocketWindows } from '../../../src/store/gateway/index.js';

test('a reader of HTTP/1.1 gets 5 MB in 70 polls beside 300 clients whose kernels took 512 KiB before they stalled', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const sendQueues = new Map<string, number>();
  let polls = 0;
  const monitor = new ClientMonitor({ queuedBytesMax: 50 << 20, inFlightBytesMax: 25 << 20, isUnderPressure: false });
  const windows = new SocketWindows(monitor, async () => {
    polls++;
    return new Map(sendQueues);
  });
  const send = (remotePort: number, bytes: number, takenBytesMax: number) =>
    new Promise<void>((resolve) => {
      const ends = { localAddress: '127.0.0.1', localPort: 1, remoteAddress: '127.0.0.1', remotePort };
      const socket = Object.assign(new EventEmitter(), ends) as Socket;
      let written = 0;
      const write = (): void => {
        while (written < bytes) {
          const taken = windows.take(socket, 64 << 10, write);
          if (taken === 0) return;
          written += taken;
          sendQueues.set(endsOf(ends), Math.max(0, written - takenBytesMax));
        }
        resolve();
      };
      write();
    });
  for (let port = 2; port < 302; port++) void send(port, 5e6, 512 << 10);
  await vi.advanceTimersByTimeAsync(5000);
  const pollsBefore = polls;
  const pollsAfter = send(1000, 5e6, 5e6).then(() => polls);
  await vi.advanceTimersByTimeAsync(5000);
  expect((await pollsAfter) - pollsBefore).toBeLessThan(70);
});
