// @module-tag extended
import { once } from 'node:events';
import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { SecureVersion, TLSSocket } from 'node:tls';
import { connect, createServer as createTlsServer } from 'node:tls';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { fileReader } from '../../../src/base/env/reread/file-reader.js';
import { TlsDialer, TlsServer, tlsDefaults } from '../../../src/base/env/tls/index.js';
import { POLL_MS, TURN_CHECKS_MAX } from '../../../src/base/env/tls/verifier.js';
import { makeCertificate } from '../../../src/base/pki/certificate.js';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { CLOSING_SOON } from '../../../src/base/util/net/closing-soon.js';
import { RealDate } from '../../../src/base/util/time/real-timers.js';
import { until } from '../../support/time/until.js';
import type { CertFiles } from '../../support/tls/certificates.js';
import { Authority } from '../../support/tls/certificates.js';

// The connections and files are real. The tests decide when a poll happens.
let old: Authority;
let next: Authority;
let files: { certFile: string; keyFile: string; trustedCaFile: string; crlFile: string };
/** The common names of the connections that were told of their end. */
let ended: string[];

const text = (path: string): string => readFileSync(path, 'utf8');
const trust = (...cas: Authority[]) => writeFileSync(files.trustedCaFile, cas.map((ca) => text(ca.caFile)).join(''));
const revoke = (...certs: string[]) => old.revoke('crl', certs.map(text));
const issue = (ca: Authority, commonName: string, spec = {}) => ca.issue(commonName, { commonName, ...spec });

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  old = Authority.make('old');
  next = Authority.make('next', join(old.dir, 'next'));
  const { cert, key } = issue(old, 'member');
  files = { certFile: cert, keyFile: key, trustedCaFile: join(old.dir, 'trusted'), crlFile: revoke() };
  trust(old, next);
  ended = [];
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  old.remove();
});

describe('an accepted connection', () => {
  let port: number;
  let accepted: TLSSocket[];

  async function listen(): Promise<void> {
    const settings = { ...tlsDefaults, ...files, clientCertAuth: true };
    const server = new TlsServer(settings, { side: 'client', protocols: [], log: nullLogger });
    const names = ended;
    accepted = [];
    server.onSecure = (socket, name) => {
      accepted.push(socket.on(CLOSING_SOON, () => names.push(name)).resume());
      socket.write('welcome');
    };
    const listener = createServer((socket) => server.accept(socket));
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    port = (listener.address() as AddressInfo).port;
    onTestFinished(() => {
      listener.close();
      server.close();
      for (const socket of accepted) socket.destroy();
    });
  }

  const dial = (options: object): TLSSocket =>
    connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...options }).on('error', () => {});
  const pairOf = ({ cert, key }: CertFiles) => ({ cert: text(cert), key: text(key) });
  const open = (...clients: CertFiles[]) => Promise.all(clients.map((client) => once(dial(pairOf(client)), 'data')));

  /** @returns the connections that have ended after these polls */
  async function poll(count: number): Promise<string[]> {
    for (let i = 0; i < count; i++) {
      vi.advanceTimersByTime(POLL_MS);
      // A handshake reads the files after the poll has.
      await new Promise((resolve) => dial({}).resume().on('close', resolve));
    }
    return [...ended].sort();
  }

  async function withAnnAndBob(): Promise<CertFiles> {
    await listen();
    const ann = issue(old, 'ann');
    await open(ann, issue(next, 'bob'));
    expect(await poll(3)).toEqual([]);
    return ann;
  }

  test.each(['its certificate is revoked', 'its CA is no longer trusted'])(
    'ends when %s, once the file is unchanged for two polls',
    async (change) => {
      const ann = await withAnnAndBob();
      if (change.includes('revoked')) revoke(ann.cert);
      else trust(next);
      expect(await poll(2)).toEqual([]);
      expect(await poll(1)).toEqual(['ann']);
      expect(accepted.map(({ destroyed }) => destroyed)).toEqual([false, false]);
      await until(() => accepted.some(({ destroyed }) => destroyed));
      expect(await poll(3)).toEqual(['ann']);
      expect(accepted.filter(({ destroyed }) => destroyed)).toHaveLength(1);
    },
  );

  test('stays while a bundle of CAs is written slowly', async () => {
    await withAnnAndBob();
    const third = Authority.make('third', join(old.dir, 'third'));
    for (const part of [[], [third], [third, next], [third, next, old]]) {
      trust(...part);
      expect(await poll(2)).toEqual([]);
    }
    expect(await poll(3)).toEqual([]);
  });

  test('ends although the file is written again and again with the same content', async () => {
    const ann = await withAnnAndBob();
    for (let i = 0; i < 3; i++) {
      revoke(ann.cert);
      await poll(1);
    }
    expect(ended).toEqual(['ann']);
  });

  test('ends if it got in only through a list that was half written', async () => {
    const stolen = issue(old, 'stolen');
    const lists = [next.revoke('first', [], 'pem'), old.revoke('second', [text(stolen.cert)], 'pem')].map(text);
    writeFileSync(files.crlFile, lists.join(''));
    await withAnnAndBob();
    writeFileSync(files.crlFile, lists[0]!);
    await open(stolen);
    writeFileSync(files.crlFile, lists.join(''));
    expect(await poll(3)).toEqual(['stolen']);
  });

  test('stays if its CA is newer than the last file that has settled', async () => {
    trust(old);
    await listen();
    await open(issue(old, 'ann'));
    await poll(3);
    trust(old, next);
    await open(issue(next, 'bob'));
    expect(await poll(4)).toEqual([]);
  });

  describe.each(['trustedCaFile', 'crlFile', 'keyFile'] as const)('while the %s', (name) => {
    const spoil = {
      'is missing': (path: string) => rmSync(path),
      'is empty': (path: string) => writeFileSync(path, ''),
      hangs: (path: string) => {
        const read = fileReader.read.bind(fileReader);
        vi.spyOn(fileReader, 'read').mockImplementation((request) =>
          request.paths.includes(path) ? new Promise(() => {}) : read(request),
        );
      },
    };

    test.each(Object.entries(spoil))('%s stays, and still ends by another file', async (_, spoil) => {
      const ann = await withAnnAndBob();
      spoil(files[name]);
      expect(await poll(4)).toEqual([]);
      if (name === 'trustedCaFile') revoke(ann.cert);
      else trust(next);
      expect(await poll(3)).toEqual(['ann']);
    });
  });

  test('stays if the CA file goes missing after it was half written', async () => {
    await withAnnAndBob();
    trust(next);
    await poll(1);
    rmSync(files.trustedCaFile);
    expect(await poll(4)).toEqual([]);
  });

  test('ends by a file that is swapped through a symbolic link, as in a Secret of Kubernetes', async () => {
    const publish = (version: string, ...cas: Authority[]): void => {
      mkdirSync(join(old.dir, version));
      writeFileSync(join(old.dir, version, 'ca.crt'), cas.map((ca) => text(ca.caFile)).join(''));
      symlinkSync(version, join(old.dir, '..data_tmp'));
      renameSync(join(old.dir, '..data_tmp'), join(old.dir, '..data'));
    };
    publish('..1', old, next);
    rmSync(files.trustedCaFile);
    symlinkSync('..data/ca.crt', files.trustedCaFile);
    await withAnnAndBob();
    publish('..2', next);
    expect(await poll(3)).toEqual(['ann']);
  });

  test('stays when its certificate expires, and ends when that is also revoked', async () => {
    await listen();
    const notAfter = Date.now() + 3_600_000;
    const [ann, bob] = [issue(old, 'ann', { notAfter }), issue(old, 'bob', { notAfter })];
    await open(ann, bob);
    vi.spyOn(RealDate, 'now').mockReturnValue(notAfter + 1000);
    await new Promise((resolve) => dial(pairOf(bob)).resume().on('close', resolve));
    expect(accepted).toHaveLength(2);
    trust(old);
    expect(await poll(3)).toEqual([]);
    revoke(ann.cert);
    expect(await poll(3)).toEqual(['ann']);
  });

  test('stays when its CA is renewed with the same key', async () => {
    const first = makeCertificate({ commonName: 'ca', isCa: true, notBefore: Date.now() - 60_000 });
    writeFileSync(files.trustedCaFile, first.cert);
    await listen();
    await once(dial(makeCertificate({ issuer: first, notBefore: Date.now() - 60_000 })), 'data');
    const renewed = makeCertificate({ commonName: 'ca', isCa: true, key: first.key, notBefore: Date.now() + 60_000 });
    writeFileSync(files.trustedCaFile, renewed.cert);
    expect(await poll(3)).toEqual([]);
  });

  test.each([
    ['is revoked', (middle: Authority) => revoke(middle.caFile), ['ann']],
    ['loses its root', () => trust(next), ['ann']],
    ['is trusted in place of its root', (middle: Authority) => trust(middle), []],
  ])('whose intermediate CA %s is judged as at a handshake', async (_, change, expected) => {
    await listen();
    const middle = old.authority('middle');
    const ann = issue(middle, 'ann');
    writeFileSync(ann.cert, text(ann.cert) + text(middle.caFile));
    await open(ann);
    change(middle);
    expect(await poll(3)).toEqual(expected);
  });

  test.each<SecureVersion>(['TLSv1.2', 'TLSv1.3'])('of %s ends although it offered a session', async (maxVersion) => {
    await listen();
    const ann = issue(old, 'ann');
    const first = dial({ ...pairOf(ann), maxVersion });
    let session: Buffer | undefined;
    await once(
      first.on('session', (given) => (session = given)),
      'data',
    );
    await once(dial({ ...pairOf(ann), maxVersion, session: session ?? first.getSession() }), 'data');
    revoke(ann.cert);
    expect(await poll(3)).toEqual(['ann', 'ann']);
  });

  test('is one of a bounded number that end in one turn', async () => {
    await listen();
    const ann = issue(old, 'ann');
    const count = TURN_CHECKS_MAX + 50;
    await open(...Array.from({ length: count }, () => ann));
    // The process stands still in the first turn, which leaves the whole sweep overdue.
    let skippedMs = 0;
    const now = performance.now.bind(performance);
    vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs);
    const turns: number[] = [];
    let isInTurn = false;
    for (const socket of accepted) {
      socket.on(CLOSING_SOON, () => {
        skippedMs = 10_000;
        turns.push((isInTurn ? turns.pop()! : 0) + 1);
        isInTurn = true;
        queueMicrotask(() => (isInTurn = false));
      });
    }
    revoke(ann.cert);
    await poll(3);
    await until(() => ended.length === count);
    expect(Math.max(...turns)).toBe(TURN_CHECKS_MAX);
  });
});

test.each(['is revoked', 'loses its CA'])("a dialed connection ends when the peer's certificate %s", async (change) => {
  const dialer = new TlsDialer({ ...tlsDefaults, ...files }, nullLogger);
  const peers = { ann: issue(old, 'ann', { hosts: ['127.0.0.1'] }), bob: issue(next, 'bob', { hosts: ['127.0.0.1'] }) };
  const sockets: TLSSocket[] = [];
  for (const [name, { cert, key }] of Object.entries(peers)) {
    const server = createTlsServer({ cert: text(cert), key: text(key) }, (socket) => socket.on('error', () => {}));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const socket = dialer.connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port });
    onTestFinished(() => {
      server.close();
      socket.destroy();
    });
    sockets.push(socket.on(CLOSING_SOON, () => ended.push(name)));
    await once(socket, 'secureConnect');
  }
  if (change === 'is revoked') revoke(peers.ann.cert);
  else trust(next);
  for (let i = 0; i < 3; i++) {
    vi.advanceTimersByTime(POLL_MS);
    await dialer.refresh();
  }
  await until(() => sockets[0]!.destroyed);
  expect([ended, sockets[1]!.destroyed]).toEqual([['ann'], false]);
});
