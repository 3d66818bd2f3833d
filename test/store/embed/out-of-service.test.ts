/** The connections of a member that rejects all clients. */
import { once } from 'node:events';
import { renameSync } from 'node:fs';
import * as http2 from 'node:http2';
import * as net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { RunningMember } from '../../../src/index.js';
import { freePorts } from '../../support/network/ports.js';
import { until } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { DEFAULT_ON_FATAL, useMembers } from './members.js';

const { path, start } = useMembers();

/** A member that drains its clients has closed a connection by this time, unless the machine is busy. */
const DRAINED_MS = 3000;

function connectHttp2({ clientUrls }: RunningMember) {
  const dialedAt = performance.now();
  const session = http2.connect(clientUrls[0]!).on('error', () => {});
  onTestFinished(() => session.destroy());
  const goaway = once(session, 'goaway').then(([code]) => ({ code, afterMs: performance.now() - dialedAt }));
  return { session, goaway };
}

function connectTcp({ clientUrls }: RunningMember) {
  const socket = net.connect(Number(new URL(clientUrls[0]!).port), '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  let received = '';
  socket.setEncoding('latin1').on('data', (text) => (received += text));
  const get = async (page: string): Promise<string> => {
    received = '';
    socket.write(`GET /${page} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    await until(() => received.includes('\r\n\r\n') || socket.closed);
    return received;
  };
  return { get, closed: once(socket, 'close') };
}

/** Each makes the member reject all clients, and returns the function that undoes it. */
const CAUSES: Record<string, (keel: RunningMember) => Promise<() => void>> = {
  async 'has lost its directory'(keel) {
    renameSync(path('data'), path('aside'));
    await until(() => keel.member.hasLostPath);
    return () => renameSync(path('aside'), path('data'));
  },
  async 'is in quarantine'({ member }) {
    let isDiverged = true;
    Object.defineProperty(member, 'isDiverged', { get: () => isDiverged });
    member.onDiverged?.();
    return () => (isDiverged = false);
  },
};

describe('a member', needsSystem('posix'), () => {
  test.each(Object.keys(CAUSES))('that %s closes old and new connections, until it serves again', async (cause) => {
    const keel = await start('data', DEFAULT_ON_FATAL);
    await keel.ready;
    const [old, idle] = [connectHttp2(keel), connectTcp(keel)];
    expect(await idle.get('readyz')).toMatch(/^HTTP\/1.1 200/);
    const undo = await CAUSES[cause]!(keel);

    const late = connectHttp2(keel);
    let prober = connectTcp(keel);
    await until(async () => {
      const response = await prober.get('readyz');
      // On a busy machine, the member may have closed the connection between two probes.
      if (response === '') prober = connectTcp(keel);
      return /^HTTP\/1.1 503.*^connection: close/ims.test(response);
    }, 'a probe whose response says that the connection closes');
    expect((await old.goaway).code).toBe(http2.constants.NGHTTP2_NO_ERROR);
    expect((await late.goaway).afterMs).toBeGreaterThanOrEqual(2000);
    await Promise.all([idle.closed, prober.closed]);

    undo();
    await until(async () => /^HTTP\/1.1 200/.test(await connectTcp(keel).get('readyz')));
    const served = connectHttp2(keel);
    expect(await Promise.race([served.goaway, sleep(DRAINED_MS, 'open')])).toBe('open');
  });

  test('that only lacks a leader keeps its connections', async () => {
    const ports = await freePorts(2);
    const initialCluster = ports.map((port, i) => ({ name: `m${i}`, peerUrls: [`http://127.0.0.1:${port}`] }));
    const [keel, peer] = await Promise.all(
      initialCluster.map(({ name, peerUrls }) =>
        start(name, { listenPeerUrls: peerUrls, config: { initialCluster, electionMs: 500 } }),
      ),
    );
    await keel!.ready;
    const { goaway } = connectHttp2(keel!);
    await peer!.stop();
    await until(() => !keel!.member.hasLeader);
    expect(await Promise.race([goaway, sleep(DRAINED_MS, 'open')])).toBe('open');
  });
});
