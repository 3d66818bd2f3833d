// @module-tag extended
/** Each flag of `keel server` that protects a member, tried through the built program. */
import { connect } from 'node:net';
import { afterAll, describe, expect, test } from 'vitest';
import { OWN } from '../../../src/cli/keel/flags/features.js';
import { AUTH, SECURITY } from '../../../src/cli/keel/flags/security.js';
import { Authority } from '../../support/tls/certificates.js';
import { respondsToHttp } from '../../support/tls/ends.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { startServer } from './support/server.js';
import { requestRows } from './support/server-request-rows.js';
import { tlsRows } from './support/server-tls-rows.js';
import { testProtections, untried } from './support/table.js';

const ca = Authority.make();
afterAll(() => ca.remove());

const [ofTls, ofRequests] = [tlsRows(ca), requestRows(ca.dir)];

describe('the TLS of keel server:', () => testProtections(ofTls, (row) => startServer({ ...row, hasTls: true })));

describe('the requests to keel server:', () => testProtections(ofRequests, startServer));

test('keel server listens only on the addresses of its URLs', needsSystem('loopback'), async () => {
  await using server = await startServer({ flags: [] });
  const ports = Object.values(server.ports);
  const answersAt = (host: string) => Promise.all(ports.map((port) => respondsToHttp(connect(port, host))));
  expect(await answersAt('127.0.0.1')).not.toContain(false);
  expect(await answersAt('127.0.0.2')).not.toContain(true);
});

test('every port closes a connection that does not finish its handshake', async () => {
  await using server = await startServer({ hasTls: true, flags: ['--auto-tls', '--peer-auto-tls'] });
  const sockets = Object.values(server.ports).map((port) => connect(port, '127.0.0.1').on('error', () => {}));
  for (const socket of sockets) socket.resume();
  await expect.poll(() => sockets.map(({ closed }) => closed)).not.toContain(false);
});

test('every flag of keel server for security or authentication has a row', () => {
  const own = OWN.filter(({ name }) => /^(auth|audit)-|cert|password|limits/.test(name));
  const names = [...SECURITY, ...AUTH, ...own].filter(({ inert }) => inert === undefined).map(({ name }) => name);
  expect(untried(names, [...ofTls, ...ofRequests])).toEqual([]);
});
