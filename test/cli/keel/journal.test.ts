import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { JsonLogger } from '../../../src/base/env/logs/json-logger.js';
import { journal } from '../../../src/cli/keel/server/journal.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-journal-'));
const path = join(dir, 'stdout');

test('journald gets lines with the priority of their level, and stderr gets them after journald failed', async () => {
  const rest: string[] = [];
  expect(journal((line) => rest.push(line), path)).toBeNull();
  let heard = '';
  let hangUp = (): void => {};
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    // As journald does.
    socket.end();
    socket.setEncoding('utf8').on('data', (text: string) => (heard += text));
    hangUp = () => socket.destroy();
  });
  await new Promise<void>((done) => server.listen(path, done));
  try {
    const log = new JsonLogger({ outputs: [journal((line) => rest.push(line), path)!] });
    log.info('before it is connected');
    await expect.poll(() => heard).toMatch(/^keel\n\n6\n1\n0\n0\n0\n<6>\{"level":"info".*before it is connected/);
    log.error('later');
    await expect.poll(() => heard).toMatch(/^<3>\{"level":"error".*later"\}$/m);
    hangUp();
    const logged = (): string => {
      log.info('no journal');
      return rest.join('');
    };
    await expect.poll(logged).toContain('no journal');
  } finally {
    server.close();
    rmSync(dir, { recursive: true, force: true });
  }
});
