import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { MemoryBackend, OFFLINE_RULES, openBackend } from '../../../../src/store/storage/backend/index.js';
import { defaultSeed } from '../../../support/vitest/slow.js';
import { done, realEnv, tempDir } from '../support/real-env.js';
import { SimWorld } from '../support/sim-world.js';
import { backendSuite } from './suite.js';

backendSuite('MemoryBackend', () => ({
  open: async () => new MemoryBackend(setImmediate),
  crash: async (backend) => (backend as MemoryBackend).reopen(),
  end: async () => {},
}));

const OPTIONS = { paranoid: true, sliceRows: 2, flushMs: 1e6, largeRowBytes: 2, valueFileBytes: 100 };

backendSuite('StoredBackend on SimLevel', () => {
  const world = new SimWorld(defaultSeed(), {}, true);
  const open = (): Promise<StoredBackend> =>
    done((cb) => openBackend(world.env, '/member/keel', { ...OFFLINE_RULES, ...OPTIONS }, cb));
  return {
    open,
    crash: async () => {
      world.crash();
      return open();
    },
    end: async () => {},
  };
});

backendSuite('StoredBackend on LevelDB', () => {
  const temp = tempDir();
  const env = realEnv();
  const open = (): Promise<StoredBackend> =>
    done((cb) => openBackend(env, `${temp.dir}/keel`, { ...OFFLINE_RULES, ...OPTIONS }, cb));
  return {
    open,
    // The store is locked by this process, so a crash can only be an orderly end here: SimLevel has the others.
    crash: async (backend) => {
      await done((cb) => backend.close(cb));
      return open();
    },
    end: async () => temp.remove(),
  };
});
