// @module-tag extended
/** The controller that CONTRIBUTING.md shows, as it stands there. */

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { StartController } from '../../../src/kube/kit/index.js';
import { CONFIG_MAPS } from '../../../src/kube/kit/index.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { KubeWorld } from '../support/kube-world.js';

const CONTROLLERS = join(REPO_ROOT, 'dist', 'kube', 'controllers');

test(
  'the example controller of CONTRIBUTING.md deletes expired objects',
  skipFor(!existsSync(CONTROLLERS) && 'the controllers are not built'),
  async () => {
    const page = readFileSync(join(REPO_ROOT, 'CONTRIBUTING.md'), 'utf8');
    const [, block = ''] = /^ {3}```ts\n(.*?)^ {3}```$/ms.exec(page) ?? [];
    const folder = mkdtempSync(join(tmpdir(), 'keel-controller-'));
    const file = join(folder, 'configmap-expiry.ts');
    writeFileSync(
      file,
      block.replace(/from '(\..*?)'/g, (_, path) => `from '${join(CONTROLLERS, path)}'`),
    );
    let world: KubeWorld | undefined;
    try {
      const { startConfigMapExpiry } = (await import(file)) as { startConfigMapExpiry: StartController };
      world = await KubeWorld.start([startConfigMapExpiry]);
      const make = (name: string, inMs: number) => {
        const annotations = { 'example.com/delete-at': new Date(Date.now() + inMs).toISOString() };
        return world!.create(CONFIG_MAPS, {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name, namespace: 'default', annotations },
        });
      };
      await make('later', 3_600_000);
      await make('soon', 300);
      await world.until('soon to go', async () => (await world!.get(CONFIG_MAPS, 'default', 'soon')) === undefined);
      expect(await world.get(CONFIG_MAPS, 'default', 'later')).toBeDefined();
    } finally {
      await world?.stop();
      rmSync(folder, { recursive: true, force: true });
    }
  },
);
