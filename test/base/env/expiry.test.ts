import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { JsonLogger } from '../../../src/base/env/logs/json-logger.js';
import { CertificateExpiries } from '../../../src/base/env/tls/index.js';
import { Authority } from '../../support/tls/certificates.js';

const DAY_MS = 86_400_000;
let ca: Authority;
beforeEach(() => {
  vi.useFakeTimers({ now: Date.UTC(2030, 0, 1), toFake: ['Date', 'setInterval', 'clearInterval'] });
  ca = Authority.make();
});
afterEach(() => {
  vi.useRealTimers();
  ca.remove();
});

test('a certificate is warned of once a day from 30 days before it expires, until its file is replaced', async () => {
  const lines: Record<string, unknown>[] = [];
  const expiries = new CertificateExpiries(new JsonLogger({ outputs: [(line) => lines.push(JSON.parse(line))] }));
  const { cert } = ca.issue('m', { commonName: 'm', notAfter: Date.now() + 32 * DAY_MS });
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= DAY_MS / 24) {
      vi.advanceTimersByTime(Math.min(left, DAY_MS / 24));
      await expiries.list();
    }
  };
  expiries.add(cert, cert, '');
  await pass(2 * DAY_MS - 1);
  expect(lines).toEqual([]);
  await pass(1);
  await pass(DAY_MS);
  expect(lines).toMatchObject([
    { level: 'warn', msg: 'certificate expires soon; replace it in its file', file: cert, 'days-left': 30 },
    { 'common-name': 'm', 'not-after': '2030-02-02T00:00:00.000Z', 'days-left': 29 },
  ]);
  await pass(30 * DAY_MS);
  expect(lines.splice(0).at(-1)).toMatchObject({ msg: 'certificate has expired; replace it in its file' });
  const notAfter = Date.now() + 90 * DAY_MS;
  ca.issue('m', { commonName: 'renewed', notAfter });
  await pass(2 * DAY_MS);
  expect(lines).toEqual([]);
  expect(await expiries.list()).toMatchObject([{ file: cert, commonName: 'renewed', notAfter }]);
  expiries.close();
});
