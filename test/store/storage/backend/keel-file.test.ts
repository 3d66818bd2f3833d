import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import {
  checkOwner,
  readKeelFile,
  removeLeftovers,
  writeKeelFile,
} from '../../../../src/store/storage/backend/keel-file.js';
import { b, DIR, failure, ioError, Rig, range, text } from './rig.js';

const PATH = `${DIR}/KEEL`;
const OWNER = { memberId: 0xabn, clusterId: 0xcdn };

const line = (json: string) => `${json} ${`0000000${(crc32c(b(json)) >>> 0).toString(16)}`.slice(-8)}\n`;

function read(content: string) {
  const rig = new Rig();
  rig.writeFile(PATH, b(content));
  return readKeelFile(rig.disk, DIR);
}

describe('the file KEEL', () => {
  test('is one line of JSON and its checksum, whatever an interrupted write has left', () => {
    const rig = new Rig();
    rig.writeFile(`${PATH}.tmp`, Buffer.alloc(200));
    writeKeelFile(rig.disk, DIR, { store: 'db-12', owner: OWNER });
    expect(text(rig.disk.read(PATH, 0, 200))).toBe(line('{"keel":2,"store":"db-12","member":"ab","cluster":"cd"}'));
    expect(readKeelFile(rig.disk, DIR)).toEqual({ format: 2, store: 'db-12', owner: OWNER });
    expect(rig.disk.list(DIR)).toEqual(['KEEL']);
  });

  test('survives a power cut right after each write, also with a checksum that begins with zeros', () => {
    const rig = new Rig();
    for (const n of range(1, 40)) {
      writeKeelFile(rig.disk, DIR, { store: `db-${n}`, owner: undefined });
      rig.disk.crash();
      expect(readKeelFile(rig.disk, DIR)?.store).toBe(`db-${n}`);
    }
  });

  test('is not replaced if its sync fails, and its descriptor is closed', () => {
    const rig = new Rig();
    const open = rig.disk.open.bind(rig.disk);
    let closes = 0;
    const syncSync = () => {
      throw ioError('EIO');
    };
    rig.disk.open = (...args) => ({ ...open(...args), syncSync, close: () => void closes++ });
    expect(() => writeKeelFile(rig.disk, DIR, { store: 'db-1', owner: undefined })).toThrow(failure('EIO'));
    expect([readKeelFile(rig.disk, DIR), closes]).toEqual([undefined, 1]);
  });

  test('of format 1 is read', () => {
    expect(read(line('{"keel":1,"store":"db-3"}'))).toEqual({ format: 1, store: 'db-3', owner: undefined });
  });

  test('of a newer format is refused, with the ways out', () => {
    const words =
      /written in format 3; .* up to format 2: start the keel that wrote it, .*snapshot save.*snapshot restore/;
    expect(() => read(line('{"keel":3}'))).toThrow(failure('ERR_FORMAT'));
    expect(() => read(line('{"keel":3}'))).toThrow(words);
  });

  const WHOLE = line('{"keel":2,"store":"db-1"}');
  test.each([
    '',
    `x${WHOLE}`,
    `${WHOLE}x`,
    WHOLE.replace('db-1', 'db-3'),
    'x'.repeat(100),
    ...[
      `{"keel":0,"store":"db-1","note":"${'x'.repeat(80)}"}`,
      '{"keel":"3","store":"db-1"}',
      '{"keel":2,"store":["db-1"]}',
      '{"keel":2,"store":"../db-1"}',
      '{"keel":2,"store":"db-1/x"}',
      '{"keel":2,"store":"db-1","member":"ab"}',
      '{"keel":2,"store":"db-1","cluster":"cd"}',
      '{"keel":2,"store":"db-1","member":12,"cluster":"cd"}',
      '{"keel":2,"store":"db-1","member":"ab","cluster":12}',
      `{"keel":2,"store":"db-1","member":"${'z'.repeat(80)}","cluster":"cd"}`,
    ].map(line),
  ])('is damaged if it reads %j, and the error quotes its start', (content) => {
    const words = `${PATH} is damaged: ${JSON.stringify(content.slice(0, 80))}`;
    expect(() => read(content)).toThrow(failure('ERR_CORRUPT', words));
  });
});

test('an owner is refused only if it differs from a known one', () => {
  const check = (other: Partial<typeof OWNER>) => () => checkOwner(DIR, OWNER, { ...OWNER, ...other });
  expect(check({ clusterId: 1n, memberId: 1n })).toThrow(failure('ERR_OWNER', `${DIR} belongs to cluster cd, not 1`));
  expect(check({ memberId: 1n })).toThrow(failure('ERR_OWNER', `${DIR} belongs to member ab, not 1`));
  expect(check({})).not.toThrow();
  expect(() => checkOwner(DIR, undefined, OWNER)).not.toThrow();
  expect(() => checkOwner(DIR, OWNER, undefined)).not.toThrow();
});

test('leftovers are the other stores and an unfinished KEEL, and nothing else', () => {
  const rig = new Rig();
  const names = ['KEEL', 'KEEL.tmp', 'db-1/x', 'db-2/x', 'db-30/x', 'db-1.bak/x', 'old-db-1/x'];
  for (const name of names) rig.writeFile(`${DIR}/${name}`, b('x'));
  removeLeftovers(rig.disk, DIR, 'db-2');
  expect(rig.disk.list(DIR)).toEqual(['KEEL', 'db-1.bak', 'db-2', 'old-db-1']);
});
