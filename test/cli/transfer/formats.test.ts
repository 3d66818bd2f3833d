/** The files that `keelctl import` reads, and those that it refuses. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { FileReader } from '../../../src/tools/transfer/formats/file-reader.js';
import type { Format } from '../../../src/tools/transfer/formats/names.js';
import { extended } from '../../support/vitest/tiers.js';

async function read(
  content: string | Buffer,
  { format = null as Format | null, name = 'keys', chunkBytes = 65_536 } = {},
) {
  const bytes = Buffer.from(content);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, i) =>
    bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes),
  );
  const found: string[] = [];
  await new FileReader({
    name,
    format,
    onEntry: ({ key, value, isLeased }) =>
      found.push(`${Buffer.from(key, 'latin1')}=${value}${isLeased ? ' (leased)' : ''}`),
    onWarning: (text) => found.push(text),
  }).read(chunks);
  return found;
}

type Pairs = { key: string; value: string }[];
const base64 = (text: string): string => Buffer.from(text).toString('base64');
const json = (value: unknown): string => JSON.stringify(value, null, 2);
const WRITERS: ((pairs: Pairs) => string)[] = [
  (pairs) => pairs.map((pair) => `${JSON.stringify(pair)}\n`).join(''),
  (pairs) => json({ kvs: pairs.map(({ key, value }) => ({ key: base64(key), value: base64(value) })) }),
  (pairs) => json(pairs.map(({ key, value }) => ({ key, flags: 0, value: base64(value) }))),
  (pairs) => json(Object.fromEntries(pairs.map(({ key, value }) => [key, value]))),
  (pairs) => pairs.map(({ key, value }) => `${json(key)}: ${json(value)}`).join('\n'),
];
const ENCODERS: ((text: string) => Buffer)[] = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text}`),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
];

test('each format gives the same keys in any encoding, with any line ends, and in chunks of any size', async () => {
  const text = fc.string({
    unit: fc.constantFrom(...'aü😀"\\ :#{}\r\n\0\ufeff\ufffd\u2028\u00a0\u0a0d'),
    minLength: 1,
  });
  const files = fc.record({
    pairs: fc.uniqueArray(fc.record({ key: text, value: text }), { minLength: 1, selector: ({ key }) => key }),
    write: fc.constantFrom(...WRITERS),
    encode: fc.constantFrom(...ENCODERS),
    lineEnd: fc.constantFrom('\n', '\r\n', '\r'),
    chunkBytes: fc.integer({ min: 1, max: 50 }),
  });
  const property = fc.asyncProperty(files, async ({ pairs, write, encode, lineEnd, chunkBytes }) => {
    const file = encode(write(pairs).replaceAll('\n', lineEnd));
    expect(await read(file, { chunkBytes })).toEqual(pairs.map(({ key, value }) => `${key}=${value}`));
  });
  await fc.assert(property, { numRuns: 300 });
});

test('a JSON file that is cut off anywhere within a record is refused', async () => {
  for (const write of WRITERS.slice(0, 4)) {
    const whole = write([
      { key: 'a', value: 'x"}' },
      { key: 'b', value: 'y' },
    ]).trim();
    for (let length = 1; length < whole.length; length++) {
      if (write === WRITERS[0] && whole.slice(length - 1, length + 1).includes('\n')) continue;
      await expect(read(whole.slice(0, length))).rejects.toThrow(/^line \d+: .*cut off/);
    }
  }
});

test.each([
  ['a: 010\nb: 1.10\nc: null\nd:\n010: ~\n__proto__: no', ['a=010', 'b=1.10', 'c=null', 'd=', '010=~', '__proto__=no']],
  ['---\na: &x !!int 01\nb: *x\nc: !!binary aGk=\nd: |\r\n  x\r\n  y\r\n---\n', ['a=01', 'b=01', 'c=hi', 'd=x\ny\n']],
  [
    '// note\n{"a":1.10,"b":12345678901234567890,"__proto__":null,}',
    ['a=1.10', 'b=12345678901234567890', '__proto__=null'],
  ],
  ['{"key":"a","value":1.10}', ['a=1.10']],
  ['{"key":"a","host":"b","kvs":"c","header":"d"}', ['key=a', 'host=b', 'kvs=c', 'header=d']],
  ['// note\n{"value":"","key":"a"}\n\n\ufeff{"key_base64":"Yg==","value":"x","lease":"1f"}', ['a=', 'b=x (leased)']],
  ['{"kvs":[{"key":"YQ=="},{"key":"Yg==","value":"eA==","lease":7587869753155676421}]}', ['a=', 'b=x (leased)']],
  ['[{"key":"a/","flags":4,"value":null}]', ['a/=', "Consul's flags are not imported; they are set on 1 of the keys"]],
  [
    '[{"LockIndex":0,"Key":"a/","Flags":0,"Value":null},{"Key":"b","Flags":0,"Value":"eA==","Session":"s"}]',
    ['a/=', 'b=x'],
  ],
  ['[\n{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"eA=="}\n]', ['a=x']],
  [
    '{"header":{"revision":1}}\n{"kvs":[{"key":"YQ==","value":"eA=="}]}\n{"kvs":[{"key":"Yg==","value":"eQ=="}]}',
    ['a=x', 'b=y'],
  ],
  ['[{"Key":"a","Flags":0,"Value":"eA=="}]\n[{"Key":"b","Flags":0,"Value":"eQ=="}]\n', ['a=x', 'b=y']],
  ['{"header":{"revision":1}}', []],
  ['# nothing\n', []],
  ['', []],
])('the file %j has the keys %j', async (file, keys) => {
  expect(await read(file)).toEqual(keys);
});

test('a given format or the name of a YAML file settles what the content leaves open', async () => {
  expect(await read('{"key":"a","value":"b"}', { format: 'json' })).toEqual(['key=a', 'value=b']);
  expect(await read('[{"key":"a","value":"eA=="}]', { format: 'consul' })).toEqual(['a=x']);
  expect(await read('{a: 010}', { name: 'keys.YML' })).toEqual(['a=010']);
});

test.each([
  ['a: 1\nb:\n  c: 2', /^line 2: "b" has a nested map/],
  ['{"a":1,\r\n"b":[]}', /^line 2: "b" has a nested list/],
  ['a: 1\n---\nb: 2', /^line 2: a second YAML document/],
  ['a: *x', /no anchor/],
  ['a: &secret', /anchor has no value/],
  ['a: !secret', /unknown tag/],
  ['a: 1\nb:\u00a02', /^line 2: a no-break space/],
  ['a: 1\n\ufeffb: 2', /^line 2: .*byte-order mark/],
  ['a: 1\nb: 2\x1a', /^line 2: found a control character/],
  ['a: 1\nb: "2', /^line 2: invalid YAML/],
  ['```yaml\na: 1\n```', /code fence/],
  ['// note: x\na: 1', /comment in YAML/],
  ['{"Key":"a","Value":"b"}', /unknown field "Key"/],
  ['A=1', /expected JSON, or a YAML map/],
  ['{“a”: “b”}', /needs double quotes/],
  ['# note\n{"key":"a","value":"b"}', /give --format/],
  ['{"key":"a","value":"\\ud800"}', /lone surrogate/],
  ['{"key":"a","value":"b"}\n{"key":"c"}', /^line 2: a record needs either "value"/],
  ['{"key":"a","value":"b","value_base64":""}', /needs either "value"/],
  ['{"key":"a","value":"b","value":"c"}', /duplicate field/],
  ['{"key":"a","value":null}', /is null/],
  ['{"key":"a","value_base64":"a b"}', /not base64/],
  ['{"key":"YQ==","value":"YQ==","version":1}', /unknown field "version"/],
  ['[{"key":"a","value":"true"}]', /lacks Consul's field/],
  ['{"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true}', /says "more"/],
  ['{"kvs":[{"key":"YQ=="}]}', /no value at all/],
  ['{"header":{"revision":1},"count":3}', /no value at all/],
  ['{"header":{"revision":1}}\n{"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true}', /^line 2: the file says "more"/],
  ['{"key":"YQ==","mod_revision":2,"value":"eA=="}', /import the whole list$/],
  ['["a/","b"]', /is not a record/],
  ['null\n', /only null/],
  ['['.repeat(20), /nested too deeply/],
])('the file %j is refused', async (file, cause) => {
  await expect(read(file, { chunkBytes: 2 })).rejects.toThrow(cause);
});

test.each(['keys.json', 'KEYS.JSONL'])('an error message in %s is not taken for YAML', async (name) => {
  for (const text of ['404: Not Found', 'Error: context deadline exceeded\n', '<html>\n</html>']) {
    await expect(read(text, { name })).rejects.toThrow(/^line 1: .*error message/);
  }
  expect(await read('a: 1', { name, format: 'yaml' })).toEqual(['a=1']);
  expect(await read('{"key":"a","value":"1"}\n{"key":"b","value":"2"}', { name })).toEqual(['a=1', 'b=2']);
});

test('a format that an error advises reads the file', async () => {
  const lines = [
    ...[
      'a: 1',
      '<html>',
      '# note',
      '{a: 1}',
      '{a: {b: 1}}',
      '{"a":"1"}',
      '{"key":"a"}',
      '{"key":"a","value":"b","c":[]}',
    ],
    ...['{"key":"a","value":"b"}', '[{"key":"a","value":"eA=="}]', '[{"key":"a","value":"x y"}]', '[{"name":"a"}]'],
  ];
  const advised = new Set<string>();
  for (const file of lines.flatMap((first) => ['', ...lines].map((second) => `${first}\n${second}`))) {
    const message = await read(file, { name: 'keys.json' }).then(() => '', String);
    const format = /--format (\w+)/.exec(message)?.[1] as Format | undefined;
    if (format === undefined) continue;
    advised.add(format);
    await expect(read(file, { format }), file).resolves.not.toEqual([]);
  }
  expect(advised).toEqual(new Set(['yaml', 'json', 'consul']));
});

test('text in a code page of Windows and broken UTF-16 are refused', async () => {
  await expect(read(Buffer.from('a: 1\nb: Zürich', 'latin1'))).rejects.toThrow('line 2: the text is not UTF-8');
  await expect(read(Buffer.from('\ufeffa: 1\nb: \ud800x', 'utf16le'))).rejects.toThrow(
    'line 2: the text is not UTF-16',
  );
  await expect(read(Buffer.from('\ufeffa: 12', 'utf16le').subarray(0, -1))).rejects.toThrow('cut off');
  await expect(read(Buffer.from('a: 12', 'utf16le'))).rejects.toThrow('UTF-16 without a byte-order mark');
});

test('a file beyond the limit of its format is refused', extended, async () => {
  const mib = 'x'.repeat(1 << 20);
  await expect(read(`a: ${mib}\n`.repeat(4))).rejects.toThrow('YAML document may have at most 4 MiB');
  await expect(read(`{${`"a":"${mib}",\n`.repeat(64)}}`)).rejects.toThrow('JSON document may have at most 64 MiB');
  await expect(read(`{"key":"${mib.repeat(64)}`)).rejects.toThrow('line may have at most 64 MiB');
});

test.each([
  ['404: Not Found', 'yaml'],
  ['400: Invalid request\n', 'yaml'],
  ['error code: 502', 'yaml'],
  ['{"message": "Forbidden"}', 'json'],
] as const)('the HTTP error %j is imported only with --format', async (text, format) => {
  await expect(read(text)).rejects.toThrow(new RegExp(`failed download.*--format ${format}`));
  expect(await read(text, { format })).toHaveLength(1);
});

test.each([
  'a: b',
  '{"key": "404", "value": "Not Found"}',
  '443: https',
  '404: /errors/404.html',
  'message: hello',
  '404: Not Found\n410: Gone',
])('%j is not taken for an HTTP error', async (text) => expect(await read(text)).toHaveLength(text.split('\n').length));
