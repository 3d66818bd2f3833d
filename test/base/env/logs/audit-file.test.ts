import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { AuditFile } from '../../../../src/base/env/logs/audit-file.js';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import { needsSystem } from '../../../support/vitest/systems.js';

describe('the file of the audit log', needsSystem('posix'), () => {
  let dir = '';
  let path = '';
  let log: LogLine[] = [];
  beforeEach(() => {
    dir = fs.mkdtempSync(join(tmpdir(), 'keel-audit-'));
    path = join(dir, 'logs', 'audit.log');
    log = [];
  });
  afterEach(() => fs.rmSync(dir, { recursive: true }));
  const read = (at = path): string => fs.readFileSync(at, 'utf8');

  /** Puts a folder in the place of the file, which makes every write fail. */
  function block(): void {
    fs.rmSync(path);
    fs.mkdirSync(path);
  }

  test('is renamed when it is full', async () => {
    const rotation = { maxBytes: 1000, maxAgeMs: 0, maxBackups: 2, localTime: false, compress: false };
    const file = new AuditFile(path, rotation, memoryLogger(log));
    for (let i = 0; i < 50; i++) file.write(`line ${i} ${'x'.repeat(90)}`);
    file.write('last');
    await file.close();
    const files = fs.readdirSync(join(dir, 'logs')).map((name) => join(dir, 'logs', name));
    expect(files).toHaveLength(3);
    expect(read()).toMatch(/last\n$/);
    for (const one of files) {
      expect(fs.statSync(one).mode & 0o777).toBe(0o600);
      expect(fs.statSync(one).size).toBeLessThanOrEqual(1000);
    }
    expect(log).toEqual([]);
  });

  test('is opened again after another program has renamed, replaced or deleted it', async () => {
    const file = new AuditFile(path, null, memoryLogger(log));
    const moves = [
      () => fs.renameSync(path, `${path}.1`),
      () => fs.renameSync(`${path}.1`, path),
      () => fs.rmSync(join(dir, 'logs'), { recursive: true }),
    ];
    for (const [i, move] of moves.entries()) {
      move();
      file.write(`after ${i}`);
      await expect.poll(read).toBe(`after ${i}\n`);
    }
    await file.close();
  });

  test('gets the lines that waited during an error, and says how many did not fit', async () => {
    const file = new AuditFile(path, null, memoryLogger(log));
    block();
    file.write('first');
    await expect.poll(() => file.failedWrites).toBeGreaterThan(0);
    for (let i = 0; i < 20; i++) file.write('x'.repeat(1 << 20));
    expect(file.lostLines).toBe(3);
    fs.rmdirSync(path);
    // There is room for another line only when the lines that waited have been written.
    await expect.poll(() => read().endsWith('{"lost":3}\n')).toBe(true);
    file.write('last');
    await file.close();
    const lines = read().split('\n');
    expect(lines.filter(({ length }) => length < 100)).toEqual(['first', '{"lost":3}', 'last', '']);
    expect(lines).toHaveLength(21);
    expect(log.map(({ msg, fields }) => [msg, fields['lost-lines']])).toEqual([
      ['failed to write the audit log; its lines wait in memory', undefined],
      ['the audit log is losing lines, because its disk fails or is too slow', undefined],
      ['the audit log is being written again', undefined],
      ['the audit log has lost lines', 3],
    ]);
  });

  test('logs how many lines it could not write before the member stopped', async () => {
    const file = new AuditFile(path, null, memoryLogger(log));
    block();
    file.write('one');
    file.write('two');
    await file.close();
    expect(log.at(-1)).toMatchObject({ msg: 'the audit log has lost lines', fields: { 'lost-lines': 2 } });
  });
});
