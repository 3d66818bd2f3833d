import { afterEach, expect, test, vi } from 'vitest';
import { optionCheck } from '../../../../src/base/util/objects/option-check.js';

interface Options {
  endpoints?: string[];
  dialTimeoutMs?: number;
  keysOnly?: boolean;
  auth?: { name: string; password: string };
  tls?: { ca?: Buffer };
}

function checker(): { check: (options: object | undefined) => void; warnings: () => unknown[] } {
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const check = optionCheck<Options>(
    'connect',
    { endpoints: true, dialTimeoutMs: true, keysOnly: true, auth: { name: true, password: true }, tls: { ca: true } },
    { aliases: { hosts: 'endpoints', username: 'auth.name', 'credentials.rootCertificate': 'tls.ca' } },
  );
  return { check, warnings: () => emit.mock.calls.map(([text]) => text) };
}

afterEach(() => vi.restoreAllMocks());

test.each([
  [{ endpoint: 'a' }, '"endpoint". Did you mean endpoints?'],
  [{ dialTimeout: 1 }, '"dialTimeout". Did you mean dialTimeoutMs?'],
  [{ 'dial-timeout': 1 }, '"dial-timeout". Did you mean dialTimeoutMs?'],
  [{ keys_only: true }, '"keys_only". Did you mean keysOnly?'],
  [{ password: 'a' }, '"password". Did you mean auth.password?'],
  [{ tlsCa: 'a' }, '"tlsCa". Did you mean tls.ca?'],
  [{ auth: { pasword: 'a' } }, '"auth.pasword". Did you mean auth.password?'],
  [{ tls: { endpoints: [] } }, '"tls.endpoints". Did you mean endpoints?'],
  [{ Hosts: 'a' }, '"Hosts". Did you mean endpoints?'],
  [{ auth: { userName: 'a' } }, '"auth.userName". Did you mean auth.name?'],
])('an option that resembles a known one is refused with the right spelling: %j', (options, text) => {
  expect(() => checker().check(options)).toThrow(new TypeError(`connect: unknown option ${text}`));
});

test('an unknown option that resembles no known one causes one warning', () => {
  const { check, warnings } = checker();
  for (let i = 0; i < 2; i++) check({ key: 1, constructor: 1, tls: { colour: 1 } });
  expect(warnings()).toEqual(
    ['key', 'constructor', 'tls.colour'].map((path) => `connect: unknown option "${path}" has no effect`),
  );
});

test('an option whose right spelling is given too only causes a warning', () => {
  const { check, warnings } = checker();
  check({ hosts: ['a'], endpoints: ['a'] });
  expect(warnings()).toHaveLength(1);
});

test('known and undefined options cause no warning', () => {
  const { check, warnings } = checker();
  check(undefined);
  check({ endpoints: ['a'], hosts: undefined, auth: { name: 'a', password: 'b' }, tls: Buffer.from('a') });
  expect(warnings()).toEqual([]);
});
