import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PERSISTENT_VOLUMES } from '../../../../src/kube/kit/index.js';
import { offerFolders } from '../../../../src/kube/node/process/volumes/claimed-folders.js';
import { until } from '../../../support/time/until.js';
import { HandWorld } from '../../support/hand-world.js';

test('the files of a deleted volume are erased only if its claim was gone', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-claimed-'));
  const world = new HandWorld();
  onTestFinished(offerFolders(world.context, dir));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const phases = ['Bound', 'Available', 'Pending', 'Released'];
  for (const phase of phases) {
    const path = join(dir, phase);
    mkdirSync(path);
    const spec = { persistentVolumeReclaimPolicy: 'Delete', hostPath: { path } };
    const head = { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: phase } };
    await world.apply(PERSISTENT_VOLUMES, { ...head, spec, status: { phase } });
    await world.remove(PERSISTENT_VOLUMES, `/${phase}`);
  }
  await until(() => !existsSync(join(dir, 'Released')), 'the released volume to be erased');
  expect(phases.filter((phase) => existsSync(join(dir, phase)))).toEqual(['Bound', 'Available', 'Pending']);
});

test('the files of a deleted volume stay if the volume is there again when the node hears of the deletion', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-claimed-'));
  const world = new HandWorld();
  onTestFinished(offerFolders(world.context, dir));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const name of ['restored', 'gone']) {
    mkdirSync(join(dir, name));
    const spec = { persistentVolumeReclaimPolicy: 'Delete', hostPath: { path: join(dir, name) } };
    const volume = { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec };
    await world.apply(PERSISTENT_VOLUMES, { ...volume, status: { phase: 'Released' } });
    await world.remove(PERSISTENT_VOLUMES, `/${name}`, name === 'restored' ? { ...volume, status: {} } : undefined);
  }
  await until(() => !existsSync(join(dir, 'gone')), 'the released volume to be erased');
  expect(existsSync(join(dir, 'restored'))).toBe(true);
});
