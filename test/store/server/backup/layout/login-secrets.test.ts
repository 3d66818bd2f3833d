import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decodeEntry,
  decodeInternalRequest,
  Entry,
  EntryType,
  encodeInternalRequest,
  entryWire,
  InternalAuthenticateRequest,
  InternalKind,
} from '../../../../../src/base/wire/index.js';
import { linkOf } from '../../../../../src/store/server/backup/layout/layout.js';
import { bodyBytes, readBody, writeBody } from '../../../../../src/store/server/backup/layout/log-file.js';
import { check } from '../../../../support/vitest/fc.js';
import { put } from '../files.js';

const TOKEN = 'AbCdEfGhIjKlMnOp';

function login(name: string, simpleToken: string, { password = '', term = 1, id = 1n } = {}): Entry {
  const body = InternalAuthenticateRequest.encode({ name, password, simpleToken });
  return new Entry(EntryType.NORMAL, term, 7, encodeInternalRequest(id, '', 0, InternalKind.AUTHENTICATE, body));
}

const bodyOf = (...entries: Entry[]): Buffer => writeBody(Buffer.alloc(bodyBytes(entries)), 1, entries);
const backedUp = (entry: Entry): Entry => readBody(bodyOf(entry)).entries[0]!;
const requestIn = ({ data }: Entry) => InternalAuthenticateRequest.decode(decodeInternalRequest(data).body);
const hasOnlyControls = (text: string): boolean => Buffer.from(text).every((byte) => byte < 0x20);

test('a login in the backup has its name and its link, and neither its token nor a password', () => {
  const drawn = fc.record({
    name: fc.string({ unit: 'binary', maxLength: 80, size: 'max' }),
    token: fc.stringMatching(/^[a-zA-Z]{16}$/),
    password: fc.oneof(fc.constant(''), fc.string({ unit: 'binary', maxLength: 72, size: 'max' })),
    term: fc.integer({ min: 1, max: 2 ** 31 - 1 }),
    id: fc.bigInt({ min: 1n, max: 2n ** 64n - 1n }),
  });
  const property = fc.property(drawn, ({ name, token, ...more }) => {
    const entry = login(name, token, more);
    const before = Buffer.from(entryWire(entry));
    const copy = backedUp(entry);
    const request = requestIn(copy);
    expect([linkOf(copy), request.name]).toEqual([linkOf(entry), name]);
    expect(hasOnlyControls(request.simpleToken + request.password)).toBe(true);
    // The member's own log still has the token.
    expect(entryWire(entry)).toEqual(before);
  });
  check(property, { runs: 500 });
});

test('no part of a token stays, wherever the bytes that the link covers end', () => {
  for (let length = 0; length < 300; length++) {
    const entry = login('n'.repeat(length), TOKEN);
    const copy = backedUp(entry);
    expect([linkOf(copy), hasOnlyControls(requestIn(copy).simpleToken)], `${length}`).toEqual([linkOf(entry), true]);
  }
});

test.each([4, 100, 200])('with a name of %d bytes, the backup tells nothing of a token but its link', (length) => {
  const name = 'n'.repeat(length);
  const seen = new Map<number, string>();
  // Among some 80,000 tokens, two have the same link. They must be the same in the backup.
  for (let state = 1; ; ) {
    let token = '';
    while (token.length < 16) token += String.fromCharCode(97 + ((state = (state * 48_271) % 0x7fff_ffff) % 26));
    const link = linkOf(login(name, token));
    const twin = seen.get(link);
    seen.set(link, token);
    if (twin === undefined) continue;
    expect(twin).not.toBe(token);
    expect(bodyOf(login(name, token))).toEqual(bodyOf(login(name, twin)));
    break;
  }
});

test('a login loses its token in any order of fields, and loses strings that Keel does not know', () => {
  const field = (number: number, text: string) => Buffer.from([number * 8 + 2, text.length, ...Buffer.from(text)]);
  const body = Buffer.concat([field(3, TOKEN), field(9, 'another-secret'), Buffer.from([80, 5]), field(1, 'ann')]);
  const data = encodeInternalRequest(1n, 'root', 3, InternalKind.AUTHENTICATE, body);
  const entry = decodeEntry(Buffer.concat([entryWire(new Entry(EntryType.NORMAL, 2, 7, data)), field(9, 'more')]));
  const copy = backedUp(entry);
  expect([linkOf(copy), requestIn(copy).name]).toEqual([linkOf(entry), 'ann']);
  expect(bodyOf(entry).toString('latin1')).not.toMatch(/AbC|nOp|another|secret/);
});

test('other entries stay as they are, even if they hold the bytes of a login', () => {
  const { data } = login('ann', TOKEN);
  const entries = [put(1, 1, data), new Entry(EntryType.CONF_CHANGE, 1, 2, data), login('ann', '')];
  expect(readBody(bodyOf(...entries)).entries.map(entryWire)).toEqual(entries.map(entryWire));
});
