import { expect, test } from 'vitest';
import { parseS3Url } from '../../../../src/base/env/backup/s3/index.js';

test.each([
  ['s3://backups', ''],
  ['s3://backups/', ''],
  ['s3://backups/a/b', 'a/b/'],
  ['s3://backups//a//b/', 'a/b/'],
  ['s3://backups/50% off+ü', '50% off+ü/'],
])('%s has the prefix "%s"', (url, prefix) => {
  expect(parseS3Url(url)).toEqual({ bucket: 'backups', prefix });
});

test.each(['s3://', 's3:///a', 's3://key:hunter2@backups/a', 's3://host:9000/a', 's3://backups/a?secret=hunter2'])(
  '%s is refused without being quoted',
  (url) => {
    expect(() => parseS3Url(url)).toThrow(/^an S3 URL is s3:\/\/BUCKET\/PREFIX(?!.*hunter2)/);
  },
);

test('a prefix cannot lead out of itself', () => {
  expect(() => parseS3Url('s3://backups/a/../b')).toThrow('cannot have "." or ".."');
});
