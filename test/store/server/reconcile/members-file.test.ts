import { expect, test } from 'vitest';
import { listOf, MembersFile } from '../../../../src/store/server/reconcile/members-file.js';
import { Host } from '../start/host.js';

function read(content: string | Buffer) {
  return listOf(Buffer.from(content), '/members');
}

const LINES = 'a=http://a:1\r\nb=https://b:1\r\na=http://[::1]:2\r\n';

test.each([
  ['the syntax of --initial-cluster', 'a=http://a:1,b=https://b:1,a=http://[::1]:2'],
  ['comments, blanks and trailing commas', '# ours\n a = http://a:1/, # first\n\nb=https://b:1,\na=http://[::1]:2,'],
  ['a byte order mark and CRLF', `\ufeff${LINES}`],
  ['UTF-16', Buffer.from(`\ufeff${LINES}`, 'utf16le')],
])('a members file may have %s', (_, content) => {
  const entries = [
    { name: 'a', peerUrls: ['http://[::1]:2', 'http://a:1'] },
    { name: 'b', peerUrls: ['https://b:1'] },
  ];
  expect(read(content)).toEqual({ entries, error: null });
});

test.each([
  'b http://b:1',
  'b=b:1',
  'b=http://b',
  'b=http://:1',
  'b=http://b:70000',
  'b=unix://b:1',
  'b=http://A:1',
  'b=http://b:1, =http://c:1',
  'b=http://b:1 c=http://c:1',
])('a members file with "%s" lists nobody, and its error names the line', (line) => {
  expect(read(`a=http://a:1\n\n${line}\n`)).toEqual({
    entries: [],
    error: expect.stringMatching(/^\/members: line 3: /),
  });
});

test('a members file that is empty or too large lists nobody', () => {
  expect(read('# nobody\n')).toEqual({ entries: [], error: expect.stringContaining('names no member') });
  expect(read(LINES + ' '.repeat(20_000))).toEqual({ entries: [], error: expect.stringContaining('larger than') });
});

test('a file that hangs counts as unreadable, is asked only once, and counts again when it answers', () => {
  const host = new Host();
  const reads: ((bytes: Buffer) => void)[] = [];
  host.env.disk.reread = (_path, _length, cb) => reads.push(cb);
  const file = new MembersFile(host.env, '/members');
  for (let i = 0; i < 3; i++) host.wait((done) => file.refresh(done));
  expect([host.ms, reads.length]).toEqual([3000, 1]);
  expect(file.list).toEqual({ entries: [], error: '/members: no answer for 3 s; check the mount' });
  reads[0]!(Buffer.from(LINES));
  expect(file.list).toEqual(read(LINES));
});
