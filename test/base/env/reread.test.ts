import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { whileFilesAnswer } from '../../../src/base/env/backup/s3/credential-files.js';
import { bytesOf, FileReader } from '../../../src/base/env/reread/file-reader.js';
import { Refresher } from '../../../src/base/util/time/refresher.js';
import { skipFor } from '../../support/vitest/tiers.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-reread-'));
afterAll(() => rmSync(dir, { recursive: true }));

test('callers that come during a read share the next one', () => {
  const reads: (() => void)[] = [];
  const served: string[] = [];
  const refresher = new Refresher(
    (done) => reads.push(done),
    (err) => served.push(err.message),
  );
  for (const name of 'abc') refresher.refresh(() => served.push(name));
  reads[0]!();
  expect(served).toEqual(['a']);
  reads[1]!();
  expect([served, reads.length]).toEqual([['a', 'b', 'c'], 2]);
});

describe('a file that hangs', skipFor(process.platform === 'win32' && 'needs named pipes'), () => {
  test("blocks neither other files nor Node's four threads, and is delivered when it answers", async () => {
    // This reader opens pipes, which then stand in for a mount that hangs.
    const reader = new FileReader((fs, path) => ({ bytes: fs.readFileSync(path) }));
    const read = async (path: string) => String(bytesOf(await reader.read({ paths: [path] }), path));
    const pipes = [...'abcd'].map((name) => join(dir, name));
    execFileSync('mkfifo', pipes);
    const hung = Promise.all(pipes.map(read));
    const sound = join(dir, 'sound');
    for (const content of ['old', 'new']) {
      await writeFile(sound, content);
      expect(await read(sound)).toBe(content);
    }
    for (const pipe of pipes) writeFileSync(pipe, pipe);
    expect(await hung).toEqual(pipes);
  });

  test('is kept from the AWS SDK, whose last credentials stay in use', async () => {
    const path = join(dir, 'token');
    let count = 0;
    const provide = whileFilesAnswer(
      async () => ({ count: ++count, expiration: new Date() }),
      [path],
      () => {},
    );
    await provide();
    execFileSync('mkfifo', [path]);
    expect(await provide({ forceRefresh: true })).toMatchObject({ count: 1 });
    rmSync(path);
    expect(await provide()).toMatchObject({ count: 2 });
  });
});
