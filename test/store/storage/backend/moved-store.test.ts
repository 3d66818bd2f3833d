import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { RealEnv } from '../../../../src/base/env/real-env.js';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket, OFFLINE_RULES, openBackend } from '../../../../src/store/storage/backend/index.js';
import { done } from '../../../../src/tools/offline/env.js';
import { needsSystem } from '../../../support/vitest/systems.js';

test('a store that was moved is reported as lost, and not as damaged', needsSystem('posix'), async () => {
  const root = mkdtempSync(join(tmpdir(), 'keel-moved-store-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const env = new RealEnv({ guardsPaths: true });
  onTestFinished(() => promisify(env.close).call(env));
  const damage: Error[] = [];
  const rules = { ...OFFLINE_RULES, onError: (err: Error) => void damage.push(err) };
  const open = () => done<StoredBackend>((cb) => openBackend(env, join(root, 'keel'), rules, cb));
  const close = (backend: StoredBackend) => new Promise((closed) => backend.close(closed));
  const key = Buffer.from('key');
  const writer = await open();
  // A value of this size has a file of its own, which a read opens by its path.
  writer.put(Bucket.key, key, Buffer.alloc(100_000));
  writer.setApplied(1, 1);
  await close(writer);

  const reader = await open();
  renameSync(join(root, 'keel'), join(root, 'aside'));
  expect(() => reader.get(Bucket.key, key)).toThrow('no such file');
  const reported = { damage: [...damage], loss: env.disk.guard.loss?.code };
  await close(reader);
  expect(reported).toEqual({ damage: [], loss: 'ERR_PATH_LOST' });
});
